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
    before(async () => {
      server = express().use(express.static(folder)).listen(0, '127.0.0.1')
      await once(server, 'listening')
      browser = await startBrowser()
      page = await browser.newPage({ baseURL: `http://127.0.0.1:${server.address().port}` })
      page.setDefaultTimeout(120_000)
    })
    after(async () => {
      await browser.close()
      server.close().closeAllConnections()
    })

    it('has a configuration without type errors', async () => {
      assert.equal(await run(['node_modules/.bin/tsc', '-p', TOOLS]), '')
    })

    it('finds a section by its words', async () => {
      await page.goto('/', { waitUntil: 'networkidle' })
      await page.getByRole('button', { name: 'Search' }).click()
      await page.getByPlaceholder('Search').fill('container image')
      assert.match(
        (await page.locator('a.result').first().getAttribute('href'))!,
        /install\.html#the-container-image$/,
      )
    })

    for (const [link, name] of [
      ['TypeScript API', /guards/],
      ['Python API', /try_lock/],
    ] as const)
      it(`leads to the ${link}`, async () => {
        await page.goto('/')
        await page.getByRole('link', { name: link }).click()
        await page.waitForURL(/\/api\//)
        assert.match((await page.locator('body').textContent())!, name)
      })

    it('draws diagrams, and fits a narrow screen', async () => {
      await page.setViewportSize({ width: 390, height: 800 })
      await page.goto('/docs/use/fencing.html')
      await page.locator('.diagram svg').waitFor()
      assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 390)
    })
  })
}
