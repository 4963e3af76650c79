import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { Server } from 'node:http'
import { after, before, describe, it } from 'node:test'
import express from 'express'
import type { Browser, Page } from 'playwright-core'
import { NO_BROWSER, startBrowser } from '../../scripts/build/pictures/browser.js'
import { TOOLS } from '../../scripts/publishing/release.js'
import { run } from './installing.js'

/** `folder` has the site of the manual. */
export function siteSuite(folder: string): void {
  describe('the site of the manual', { skip: NO_BROWSER }, () => {
    let server: Server
    let browser: Browser
    let page: Page
    const problems: string[] = []
    before(async () => {
      server = express().use('/any/folder', express.static(folder)).listen(0, '127.0.0.1')
      await once(server, 'listening')
      browser = await startBrowser()
      page = await browser.newPage({
        baseURL: `http://127.0.0.1:${server.address().port}/any/folder/`,
        viewport: { width: 1400, height: 900 },
      })
      page.setDefaultTimeout(120_000)
      page.on('pageerror', (error) => problems.push(String(error)))
      page.on('response', (reply) => reply.status() >= 400 && problems.push(reply.url()))
    })
    after(async () => {
      await browser.close()
      server.close().closeAllConnections()
    })

    it('has a configuration without type errors', async () => {
      assert.equal(await run(['node_modules/.bin/tsc', '-p', TOOLS]), '')
    })

    it('finds a section by its words', async () => {
      await page.goto('./', { waitUntil: 'networkidle' })
      await page.getByRole('button', { name: 'Search' }).click()
      await page.getByPlaceholder('Search').fill('container image')
      assert.match(
        (await page.locator('a.result').first().getAttribute('href'))!,
        /packages\.html#the-container-image$/,
      )
    })

    for (const [link, name] of [
      ['TypeScript API', /withLock.*lockkeeper\/guards/s],
      ['Python API', /try_lock.*The fencing token, which is greater/s],
    ] as const)
      it(`leads to the ${link}`, async () => {
        await page.goto('./')
        await page.getByRole('link', { name: link }).click()
        await page.waitForURL(/\/api\//)
        assert.match((await page.locator('body').textContent())!, name)
      })

    it('keeps its styles, pictures and links below a folder, from page to page', async () => {
      await page.goto('./', { waitUntil: 'networkidle' })
      for (const name of ['Getting started', 'Error codes', 'Contributing']) {
        await page.locator('.VPSidebar').getByRole('link', { name, exact: true }).click()
        await page.getByRole('heading', { name, level: 1 }).waitFor()
      }
      assert.deepEqual(problems, [])
    })

    it('hides no code behind a scroll bar at 1,400 pixels', async () => {
      for (const path of ['./', 'docs/use/fencing.html', 'docs/operate/install.html']) {
        await page.goto(path)
        const hidden = await page
          .locator('pre')
          .evaluateAll((all) => all.map((pre) => pre.scrollWidth - pre.clientWidth))
        assert.deepEqual(new Set(hidden), new Set([0]), path)
      }
    })

    it('draws diagrams, and fits a narrow screen', async () => {
      await page.setViewportSize({ width: 390, height: 800 })
      await page.goto('docs/use/fencing.html')
      await page.locator('.diagram svg').waitFor()
      assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 390)
    })
  })
}
