import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { Browser, Page } from 'playwright-core'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { startBrowser } from './browser.js'
import { ShopWorkload } from './workload.js'

/**
 * Makes the pictures in docs/images: what the web pages show of a real cluster, and of a real sale. The pages use the fonts Inter
 * and JetBrains Mono if they are installed (in Debian: fonts-inter, fonts-jetbrains-mono).
 */

const IMAGES = fileURLToPath(new URL('../../../../docs/images/', import.meta.url))
const VIEWPORT = { width: 1400, height: 1200 }
/** Below the last panel, in px. */
const MARGIN = 15
const SCALE = 2
/** Until a wait counts as long. */
const LOAD_MS = 80_000
/** The charts take a new theme with their next reading. */
const REPAINT_MS = 1_500
const SALE_MS_MAX = 90_000

async function pictureOfCluster(browser: Browser): Promise<void> {
  await using cluster = await LocalCluster.start({ logLevel: 'error' })
  await using _ = await ShopWorkload.start(cluster.addresses)
  const page = await browser.newPage({ viewport: VIEWPORT, deviceScaleFactor: SCALE })
  await page.goto(`http://${cluster.adminAddresses[0]}/`)
  await page.waitForTimeout(LOAD_MS)
  // The README shows the one that matches the theme of its reader.
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme })
    await page.waitForTimeout(REPAINT_MS)
    await shoot(page, colorScheme === 'dark' ? 'page-dark' : 'page', 'Names in use')
  }
  await page.getByRole('link', { name: 'orders/42' }).click()
  await page.getByRole('heading', { name: 'Timeline' }).waitFor()
  await page.mouse.move(0, 0)
  await shoot(page, 'why', 'Timeline')
  await page.close()
}

/** The picture ends below the panel with this title. */
async function shoot(page: Page, file: string, lastPanel: string): Promise<void> {
  const { y, height } = (await page.getByRole('region', { name: lastPanel }).boundingBox())!
  const clip = { x: 0, y: 0, width: VIEWPORT.width, height: y + height + MARGIN }
  await page.screenshot({ path: `${IMAGES}${file}.png`, clip })
}

async function pictureOfSale(browser: Browser): Promise<void> {
  const main = fileURLToPath(new URL('../../../src/cli/main.js', import.meta.url))
  const sale = spawn(process.execPath, [main, 'sale', '--page'], { stdio: ['ignore', 'pipe', 'inherit'] })
  const [line] = (await once(createInterface(sale.stdout), 'line')) as [string]
  const page = await browser.newPage({ viewport: { width: 1200, height: 700 }, deviceScaleFactor: SCALE })
  await page.goto(/http\S+/.exec(line)![0])
  await page.getByRole('button', { name: 'Start the sale' }).click()
  await page.getByRole('button', { name: 'The sale is running' }).waitFor()
  await page.getByRole('button', { name: 'Start the sale' }).waitFor({ timeout: SALE_MS_MAX })
  await page.screenshot({ path: `${IMAGES}sale.png` })
  sale.kill('SIGINT')
  await once(sale, 'exit')
  await page.close()
}

await using browser = await startBrowser()
await pictureOfCluster(browser)
await pictureOfSale(browser)
