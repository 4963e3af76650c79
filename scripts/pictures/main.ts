import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { Browser } from 'playwright-core'
import { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../src/client/index.js'
import { startBrowser } from './browser.js'

/** Makes the pictures in docs/images: what the web pages show of a real cluster, and of a real sale. */

const IMAGES = fileURLToPath(new URL('../../../docs/images/', import.meta.url))
const VIEWPORT = { width: 1120, height: 600 }
const CLIENTS = ['billing@web-1', 'billing@web-2', 'mailer@cron-1', 'search@index-4']
/** Until the charts have something to show. */
const LOAD_MS = 15_000
const HOLD_MS = 15
const SALE_MS_MAX = 90_000

async function pictureOfCluster(browser: Browser): Promise<void> {
  await using cluster = await LocalCluster.start({ logLevel: 'error' })
  const clients = await Promise.all(CLIENTS.map((label) => connect(cluster.addresses, { label })))
  const [billing, other, mailer, search] = clients
  const [order] = await Promise.all([
    billing!.lock('orders/42'),
    other!.lock('orders/43'),
    mailer!.lock('reports'),
  ])
  const waiting = [billing!.lock('orders/43'), mailer!.lock('orders/42'), search!.lock('orders/42')]
  let isOver = false
  const working = clients.map(async (client, k) => {
    while (!isOver) {
      await using _ = await client.lock(`stock/${k % 2}`)
      await new Promise((resolve) => setTimeout(resolve, HOLD_MS))
    }
  })
  const page = await browser.newPage({ viewport: VIEWPORT })
  await page.goto(`http://${cluster.adminAddresses[0]}/`)
  await page.waitForTimeout(LOAD_MS)
  await page.screenshot({ path: `${IMAGES}page.png` })
  await page.getByRole('link', { name: 'orders/42' }).click()
  await page.getByRole('heading', { name: 'Why is it not free?' }).waitFor()
  await page.screenshot({ path: `${IMAGES}why.png` })
  isOver = true
  await Promise.all(working)
  await order.release()
  for (const claim of waiting) claim.catch(() => undefined)
  await Promise.all(clients.map((client) => client.close()))
  await page.close()
}

async function pictureOfSale(browser: Browser): Promise<void> {
  const main = fileURLToPath(new URL('../../src/cli/main.js', import.meta.url))
  const sale = spawn(process.execPath, [main, 'sale', '--page'], { stdio: ['ignore', 'pipe', 'inherit'] })
  const [line] = (await once(createInterface(sale.stdout), 'line')) as [string]
  const page = await browser.newPage({ viewport: VIEWPORT })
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
