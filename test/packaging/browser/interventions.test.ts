import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { after, afterEach, before, beforeEach, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Browser, Page, Route } from 'playwright-core'
import { NO_BROWSER, startBrowser } from '../../../scripts/build/pictures/browser.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { FOUNDING_PERMISSION } from '../../../src/storage/node-disk/founding-permission.js'
import { pathWithCommand, shell } from '../../clients/tools.js'
import { hardToRead, overflowing } from './page-checks.js'

describe('an operator on the web page', { skip: NO_BROWSER, timeout: 240_000 }, () => {
  let cluster: LocalCluster
  let browser: Browser
  let keeper: Keeper
  let page: Page
  before(async () => {
    ;[cluster, browser] = await Promise.all([LocalCluster.start({ nodes: 1 }), startBrowser()])
    keeper = await connect(cluster.addresses, { label: 'anna' })
  })
  after(async () => {
    await keeper?.close()
    await Promise.all([browser?.close(), cluster?.stop()])
  })
  beforeEach(async () => {
    page = await browser.newPage({ permissions: ['clipboard-read', 'clipboard-write'] })
    page.setDefaultTimeout(15_000)
    page.on('pageerror', (error) => assert.fail(error))
  })
  afterEach(() => page.close())

  const visit = (path: string) => page.goto(`http://${cluster.adminAddresses[0]}/#/${path}`)
  const open = (name: string) => visit(`name/${encodeURIComponent(name)}`)
  const fillIn = async (): Promise<void> => {
    await page.getByRole('button', { name: 'Force release…' }).click()
    await page.getByLabel('Who does this, and why?').fill('carla')
  }

  it('gets a command that settles exactly its key, whether it is copied by the button or by hand', async () => {
    const keys = ['pay/a  1', "pay/it's\u200b\u00a01", '-pay/👩\u200d👧 1']
    for (const key of ['pay/a 1', ...keys])
      await assert.rejects(keeper.once(key, () => assert.fail(), { ttl: '1h' }))
    for (const key of keys) {
      await open(key)
      await page.getByRole('heading', { name: key.slice(0, 5) }).waitFor()
      await page.getByRole('button', { name: 'Copy the command for done' }).click()
      await page.getByText('Copied.').waitFor()
      const command = await page.evaluate(() => navigator.clipboard.readText())
      await page.locator('code').first().click()
      assert.equal(await page.evaluate(() => String(getSelection())), command)
      assert.equal(command.includes('👩\u200d👧'), key.includes('👩'))
      await page.setViewportSize({ width: 380, height: 900 })
      assert.deepEqual([await overflowing(page), await hardToRead(page)], [[], []])
      await shell(command, { PATH: pathWithCommand(), LOCKKEEPER_ADDRESSES: cluster.addresses })
      assert.equal((await keeper.get(key)).storedResult?.data, '(done)')
    }
    assert.equal((await keeper.get('pay/a 1')).unknownKey, 'pay/a 1')
  })

  it('sees all that a forced release takes, and its effect without waiting for the next read', async () => {
    await keeper.lock(['stock/1', 'stock/2'])
    await open('stock/1')
    await fillIn()
    const dialog = page.getByRole('dialog')
    assert.deepEqual(await dialog.getByRole('listitem').allTextContents(), ['stock/1', 'stock/2'])
    assert.doesNotMatch((await dialog.textContent())!, /steal|may not read|\s\.|\.\./)
    // Without the timers of one second or more, only a read that the intervention causes can show it.
    await page.evaluate(() => {
      const original = setTimeout
      const lastId = Number(original(() => undefined))
      for (let id = lastId - 1_000; id < lastId; id++) clearTimeout(id)
      Object.assign(globalThis, {
        setTimeout: (run: () => void, ms = 0) => (ms < 1_000 ? original(run, ms) : 0),
      })
    })
    await page.keyboard.press('Enter')
    await page.getByRole('table', { name: 'Interventions' }).getByText('carla').waitFor()
    await dialog.waitFor({ state: 'detached' })
    assert.equal(await page.evaluate(() => document.activeElement!.className), 'actions')
  })

  it('is told the age of the page while its reads fail, until one succeeds', async () => {
    await open('old')
    await page.getByText('No claims').waitFor()
    await page.route('**/ListNames', () => undefined)
    const age = page.getByRole('timer').getByText(/was read [\d.]+s ago/)
    await age.waitFor()
    await page.unrouteAll({ behavior: 'ignoreErrors' })
    await age.waitFor({ state: 'detached' })
  })

  it('gets the next update a second after one slow reply, and can refresh an old page', async () => {
    await open('slow')
    await page.getByText('No claims').waitFor()
    // The page notes its pauses, and makes no more of them. So only the button can cause another read.
    const slow = Promise.withResolvers<Route>()
    await page.route('**/GetName', slow.resolve, { times: 1 })
    const route = await slow.promise
    const pausesMs = await page.evaluateHandle(() => {
      const pauses: number[] = []
      const original = setTimeout
      Object.assign(globalThis, {
        setTimeout: (run: () => void, ms = 0) => (ms < 1_000 ? original(run, ms) : pauses.push(ms) * 0),
      })
      return pauses
    })
    await sleep(1_000)
    await route.continue()
    const refresh = page.getByRole('button', { name: 'Refresh' })
    await refresh.waitFor()
    assert.deepEqual(new Set(await pausesMs.jsonValue()), new Set([1_000]))
    await using _ = await keeper.lock('slow')
    await refresh.click()
    await page.getByRole('table', { name: 'Holders' }).waitFor()
  })

  it('is told that nothing was done if a reply breaks off', async () => {
    await using _ = await keeper.lock('cut')
    await open('cut')
    await fillIn()
    await page.evaluate(() => {
      Response.prototype.arrayBuffer = () =>
        Promise.reject(new DOMException('signal timed out', 'TimeoutError'))
    })
    await page.keyboard.press('Enter')
    await page
      .getByRole('dialog')
      .getByText(/^Nothing was done: http.* does not answer\.$/)
      .waitFor()
  })

  it('is not told that the page is reading next to an error', async () => {
    await page.route('**/ListNames', (route) =>
      route.fulfill({ status: 403, json: { code: 'permission_denied', message: 'not for you.' } }),
    )
    for (const path of ['name/a', '']) {
      await visit(path)
      await page.getByRole('heading', { name: path === '' ? 'Names in use' : 'a', exact: true }).waitFor()
      await page.getByText('Not for you.', { exact: true }).waitFor()
      assert.equal(await page.getByText('Reading…').count(), 0)
    }
  })

  it('sees a long wait in minutes', async () => {
    await page.route('**/metrics', (route) => route.abort())
    await page.addInitScript(() =>
      sessionStorage.setItem(
        'lockkeeper-figures',
        JSON.stringify([{ atS: Date.now() / 1_000, waitP99Ms: 1_930_000 }]),
      ),
    )
    await visit('')
    await page.getByText('peak 32m 10s').waitFor()
  })

  it('sees no green tick on a node that waits for init', async () => {
    await using fresh = await LocalCluster.create({ nodes: 3 })
    rmSync(join(fresh.dataDirectory(1), FOUNDING_PERMISSION))
    await fresh.node(1).start()
    await page.goto(`http://${fresh.adminAddresses[0]}/`)
    await page.getByRole('heading', { name: 'No leader' }).waitFor()
    assert.equal(await page.locator('.node-chips .quiet').count(), 1)
    assert.equal(await page.locator('.node-chips .good, .nodes .good, [d$="l1.8 1.8 3.2-3.8"]').count(), 0)
  })
})
