import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NO_BROWSER, startBrowser } from '../../../scripts/build/pictures/browser.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { hardToRead, overflowing } from './page-checks.js'

const ODD = 'z/<b>pay out</b> 100% #1'

test('the page shows schedules with trouble first, starts a run and pauses', {
  skip: NO_BROWSER,
  timeout: 120_000,
}, async (t) => {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  await using keeper = await connect(cluster.addresses, { label: 'anna' })
  const browser = await startBrowser()
  t.after(() => browser.close())
  const page = await browser.newPage()
  page.setDefaultTimeout(15_000)
  page.on('pageerror', (error) => assert.fail(error))
  const fits = async (): Promise<void> => {
    for (const width of [380, 800, 1400]) {
      await page.setViewportSize({ width, height: 900 })
      assert.deepEqual(await overflowing(page), [], `at ${width} px`)
    }
    assert.deepEqual(await hardToRead(page), [])
  }
  const press = async (title: string, note?: string): Promise<void> => {
    await page.getByRole('button', { name: `${title}…` }).click()
    if (note !== undefined) await page.getByRole('dialog').getByRole('textbox').fill(note)
    await page.getByRole('dialog').getByRole('button', { name: title }).click()
  }

  let runs = 0
  keeper.schedule('a/report', { every: '1h', onError: assert.ifError }, () => undefined)
  keeper.schedule(ODD, { every: '1h', onError: () => undefined }, () => {
    if (++runs === 1) throw new Error('the <i>bank</i> is closed')
  })
  await page.goto(`http://${cluster.adminAddresses[0]}/`)
  await page.getByRole('link', { name: 'Schedules' }).click()
  for (const outcome of ['failed', 'succeeded'])
    await page.getByRole('img', { name: `From the oldest: ${outcome}` }).waitFor()
  assert.deepEqual(await page.getByRole('table').getByRole('link').allTextContents(), [ODD, 'a/report'])
  await fits()

  await page.getByRole('link', { name: ODD }).click()
  await page.getByText(/^Its last run has failed: .*the <i>bank<\/i> is closed/).waitFor()
  await fits()
  await press('Run now')
  await page.getByRole('row', { name: /on request succeeded .* anna/ }).waitFor()
  assert.equal(runs, 2)

  await press('Pause', 'maintenance')
  await page.getByText('It is paused').waitFor()
  await press('Run now')
  await page.getByRole('dialog').getByText('because the schedule is paused').waitFor()
  await page.getByRole('button', { name: 'Cancel' }).click()
  await press('Resume', 'done')
  await page.getByText('It is paused').waitFor({ state: 'detached' })
  await page.goBack()
  await page.getByRole('img', { name: 'From the oldest: failed, succeeded' }).waitFor()
})
