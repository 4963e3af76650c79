import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { Server } from 'node:http'
import { after, before, describe, it } from 'node:test'
import express from 'express'
import type { Browser, Page } from 'playwright-core'
import { NO_BROWSER, startBrowser } from '../../../scripts/build/pictures/browser.js'
import { TOOLS } from '../../../scripts/publishing/release.js'
import { run } from '../installing.js'
import { QUESTIONS } from './questions.js'

/** `folder` has the site of the manual. */
export function siteSuite(folder: string): void {
  describe('the site of the manual', { skip: NO_BROWSER }, () => {
    let server: Server
    let browser: Browser
    let page: Page
    const found = new Map<string, string[]>()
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

    it('has results for each question', async () => {
      await page.goto('./', { waitUntil: 'networkidle' })
      await page.getByRole('button', { name: 'Search' }).click()
      for (const question of Object.keys(QUESTIONS)) found.set(question, await search(page, question))
    })

    for (const [question, answer] of Object.entries(QUESTIONS))
      it(`answers "${question}" on the first screen of one of the first three results`, async () => {
        const results = found.get(question)!.slice(0, 3)
        for (const address of results) if (answer.test(await firstScreenAt(page, address))) return
        assert.fail(`${answer} is not at ${results.join(', ')}`)
      })

    it('does not lead from the word "lock" to the metrics', () => {
      for (const [question, results] of found)
        assert.doesNotMatch(results[0]!, /reference\/metrics/, question)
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
      await page.goto('docs/operate/install.html')
      await page.locator('.diagram svg').waitFor()
      assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 390)
    })
  })
}

/** The search must be open. It stays open, because it loads its index each time it opens. */
async function search(page: Page, question: string): Promise<string[]> {
  await page.getByPlaceholder('Search').clear()
  await page.locator('a.result').first().waitFor({ state: 'detached' })
  await page.getByPlaceholder('Search').fill(question)
  await page.locator('a.result').first().waitFor()
  return await page.locator('a.result').evaluateAll((links) => links.map(({ href }) => href))
}

/** Returns the text that fits on the screen together with the heading. */
async function firstScreenAt(page: Page, address: string): Promise<string> {
  await page.goto(address)
  return await page.locator('.vp-doc :is(h1, h2, h3, p, li, tr, .line)').evaluateAll((parts) => {
    const { top } = document
      .getElementById(decodeURIComponent(location.hash.slice(1)))
      .getBoundingClientRect()
    const isShown = (box) => box.top >= top && box.bottom <= top + innerHeight - 140
    return parts.flatMap((part) => (isShown(part.getBoundingClientRect()) ? part.textContent : [])).join('\n')
  })
}
