/// <reference lib="dom" />
import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import type { Browser, Page } from 'playwright-core'
import { NO_BROWSER, startBrowser } from '../../../scripts/build/pictures/browser.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { eventually } from '../../support/harness/eventually.js'
import { brokenWords, hardToRead, overflowing } from './page-checks.js'

const ODD = 'z/<b>pay out</b> 100% #1'
const LONG = 'settlement/marketplace_sellers/reconciliation.europe/nightly'
const HOST = 'payments-worker-7d9f8b6c5d-x2k4q'
const WIDTHS = [320, 390, 768, 1_280]
const ignore = (): void => undefined

describe('the page on schedules', { skip: NO_BROWSER, timeout: 180_000 }, () => {
  let cluster: LocalCluster
  let keeper: Keeper
  let browser: Browser
  let page: Page
  const lastRun = Promise.withResolvers<void>()
  const payouts: Date[] = []
  let isOddBroken = true

  before(async () => {
    cluster = await LocalCluster.start({ nodes: 1 })
    keeper = await connect(cluster.addresses, { label: HOST })
    let count = 0
    keeper.schedule(LONG, { every: '100ms', whenLate: 'queue', onError: ignore }, async () => {
      if (++count > 20) await lastRun.promise
      else if (count > 16) throw new Error('the ledger is locked')
    })
    keeper.schedule('a/report', { every: '1h', onError: ignore }, ignore)
    keeper.schedule(ODD, { every: '1h', onError: ignore }, () => {
      if (isOddBroken) throw new Error('the <i>bank</i> is closed\nuntil Monday')
    })
    keeper.schedule('payout', { cron: '0 0 29 2 *', onError: ignore }, ({ due }) => {
      if (payouts.push(due!) === 1) throw new Error('the bank is down')
    })
    browser = await startBrowser()
    page = await browser.newPage()
    page.setDefaultTimeout(15_000)
    page.on('pageerror', (error) => assert.fail(error))
    await eventually('20 runs have ended', 60_000, async () => count > 20 || undefined)
  })
  after(async () => {
    lastRun.resolve()
    await browser?.close()
    await keeper?.close()
    await cluster?.[Symbol.asyncDispose]()
  })

  const open = (hash: string) => page.goto(`http://${cluster.adminAddresses[0]}/#/${hash}`)
  const openSchedule = (name: string) => open(`schedule/${encodeURIComponent(name)}`)
  const inDialog = (name: string) => page.getByRole('dialog').getByRole('button', { name })
  const press = async (title: string, note?: string): Promise<void> => {
    await page.getByRole('button', { name: `${title}…` }).click()
    if (note !== undefined) await page.getByRole('dialog').getByRole('textbox').fill(note)
    await inDialog(title).click()
  }
  const atEachWidth = async (check?: () => Promise<void>): Promise<void> => {
    for (const width of WIDTHS) {
      await page.setViewportSize({ width, height: 900 })
      assert.deepEqual(await overflowing(page), [], `at ${width} px`)
      if (width > 320) assert.deepEqual(await brokenWords(page), [], `at ${width} px`)
      await check?.()
    }
    assert.deepEqual(await hardToRead(page), [])
  }

  it('counts the schedules in trouble on the overview, and shows the value of a leader', async () => {
    await using _ = await keeper.election('mailer').campaign('10.0.0.7:8080')
    await open('')
    await page.getByRole('link', { name: '2 of 4 schedules are in trouble.' }).waitFor()
    await page.getByRole('row', { name: /pay out.* failed / }).waitFor()
    await page.getByRole('row', { name: /report.* ok / }).waitFor()
    await page.getByRole('row', { name: /mailer.* Value: 10\.0\.0\.7:8080/ }).waitFor()
    await atEachWidth()
  })

  it('shows the newest runs, and the host and age of one in progress, at every width', async () => {
    await open('schedules')
    const strip = page.getByRole('img', { name: /(failed, ){4}running$/ })
    const row = page.getByRole('row').filter({ has: strip })
    await strip.waitFor()
    assert.deepEqual(await page.getByRole('table').getByRole('link').allTextContents(), [
      LONG,
      ODD,
      'a/report',
      'payout',
    ])
    await atEachWidth(async () => {
      const cell = (await row.locator('[data-title="Recent runs"]').boundingBox())!
      const newest = (await strip.locator('span').last().boundingBox())!
      assert.ok(newest.width >= 3 && newest.x + newest.width <= cell.x + cell.width + 1)
      assert.ok(await row.locator('[data-title="Where"]').getByText(HOST).isVisible())
      assert.ok(await row.getByText(/s so far$/).isVisible())
    })
    await page.getByRole('link', { name: 'settlement' }).click()
    await page.getByRole('row', { name: new RegExp(`running .*s so far .*${HOST}`) }).waitFor()
    await atEachWidth()
  })

  it('keeps the line breaks of a message', async () => {
    await openSchedule(ODD)
    await page.getByText(/^Its last run has failed: .*the <i>bank<\/i> is closed/).waitFor()
    for (const text of await page.getByText('until Monday').allInnerTexts())
      assert.match(text, /is closed\nuntil Monday/)
    await atEachWidth()
  })

  it('keeps the rows in their places while the pointer is on one', async () => {
    await open('schedules')
    const links = page.getByRole('table').getByRole('link')
    await links.last().hover()
    const order = await links.allTextContents()
    isOddBroken = false
    const other = await browser.newPage()
    await other.goto(`http://${cluster.adminAddresses[0]}/#/schedule/${encodeURIComponent(ODD)}`)
    await other.getByRole('button', { name: 'Run now…' }).click()
    await other.getByRole('dialog').getByRole('button', { name: 'Run now' }).click()
    await other.getByText('A run is due now.').waitFor()
    await other.close()
    await page.getByRole('img', { name: 'From the oldest: failed, succeeded' }).waitFor()
    assert.deepEqual(await links.allTextContents(), order)
    await page.mouse.move(0, 0)
    await links.last().getByText(ODD).waitFor()
  })

  it('cannot be cancelled while a request is on its way, and says which time runs', async () => {
    await openSchedule('payout')
    const mayPass = Promise.withResolvers<void>()
    await page.route('**/RunSchedule', (route) => mayPass.promise.then(() => route.continue()), { times: 1 })
    await press('Run now')
    assert.ok(await inDialog('Cancel').isDisabled())
    await page.keyboard.press('Escape')
    await page.keyboard.press('Escape')
    mayPass.resolve()
    const result = await page.getByRole('dialog').getByRole('status').textContent()
    await inDialog('Close').click()
    await page.getByRole('row', { name: /on request failed/ }).waitFor()
    assert.deepEqual(new Date(/^A run for (.*) is due now\.$/.exec(result!)![1]!), payouts[0])
  })

  it('runs the time of a failed line again, and then no longer offers that', async () => {
    const offer = page.getByRole('button', { name: /^Run again: / })
    await offer.waitFor()
    assert.doesNotMatch(await page.locator('.callout').innerText(), /lockkeeper/)
    await atEachWidth()
    await offer.click()
    await inDialog('Run again').click()
    await inDialog('Close').click()
    await page.getByRole('row', { name: /on request succeeded/ }).waitFor()
    assert.deepEqual(payouts, [payouts[0], payouts[0]])
    assert.equal(await offer.count(), 0)
  })

  it('needs a note for a pause, and shows it until the schedule is resumed', async () => {
    await openSchedule('a/report')
    await press('Pause', '   ')
    await page.getByRole('dialog').locator('input:invalid').fill('anna: maintenance')
    await inDialog('Pause').click()
    const pause = page.getByText(/^It was paused by web page.*: anna: maintenance\.$/)
    await pause.waitFor()
    await press('Run now')
    await page.getByRole('dialog').getByText('because the schedule is paused').waitFor()
    await inDialog('Cancel').click()
    await page.getByRole('button', { name: 'Resume…' }).click()
    await page.getByRole('dialog').getByText('anna: maintenance').waitFor()
    await page.getByRole('dialog').getByRole('textbox').fill('done')
    await inDialog('Resume').click()
    await pause.waitFor({ state: 'detached' })
  })
})
