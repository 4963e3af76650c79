// runner: full-only

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { NO_BROWSER, startBrowser } from '../../../scripts/build/pictures/browser.js'
import { rowsOf } from '../../../scripts/demo/command-line.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { SalePage } from '../../../src/cli/sale/sale-page.js'
import { runCli } from '../../support/harness/cli.js'

const FAST = { stock: 40, buyers: 80, servers: 3, ttlMs: 1_000, pauses: 2, crashes: 1 }
const SALES_MS_MAX = 60_000

describe('lockkeeper sale', { timeout: 180_000 }, () => {
  it('sells too much without a lock, and with one whose tokens nobody checks, and the right number with fencing', async () => {
    const flags = Object.entries({ ...FAST, ttlMs: undefined }).flatMap(([name, value]) =>
      value === undefined ? [] : [`--${name}`, String(value)],
    )
    const { code, stdout, stderr } = await runCli(['sale', '--ttl', `${FAST.ttlMs}ms`, ...flags])
    assert.deepEqual([code, stderr], [0, ''])
    const [table] = stdout.split('\n\n').slice(1)
    const [none, lock, fencing] = rowsOf(table!)
    assert.ok(Number(none!.OVERSOLD) > 0, table)
    assert.ok(Number(lock!.OVERSOLD) > 0, table)
    // On a busy machine, a server that was not frozen can lose its lock too.
    assert.match(lock!['LATE WRITES']!, /^[1-9]\d* accepted$/)
    assert.deepEqual([fencing!.SOLD, fencing!.OVERSOLD], ['40', '0'])
    assert.match(fencing!['LATE WRITES']!, /^[1-9]\d* refused$/)
  })

  it('can be started and watched in a browser', { skip: NO_BROWSER }, async () => {
    await using cluster = await LocalCluster.start()
    await using sale = new SalePage(cluster, FAST)
    await using browser = await startBrowser()
    const page = await browser.newPage()
    page.on('pageerror', (error) => assert.fail(error))
    await page.goto(await sale.open())
    await page.getByLabel('Buyers').fill('60')
    await page.getByRole('button', { name: 'Start the sale' }).click()
    const fenced = page.getByRole('article').filter({ hasText: 'A lock, tokens checked' })
    await fenced.getByText('With fencing tokens').waitFor({ timeout: SALES_MS_MAX })
    const [oversold, sold] = await fenced.getByRole('paragraph').allTextContents()
    assert.deepEqual([oversold, sold], ['0 oversold', '40 sold, of 40 that were there'])
  })
})
