// runner: long

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { LEFT_TO_FULL_RUN } from '../../support/full-run.js'
import { Program } from '../../support/harness/program.js'
import { KEY_MINUTES } from './installation.js'
import { MonthLedger } from './ledger.js'
import { NameAges } from './name-ages.js'
import { NO_MONTH } from './needs.js'
import { findingsOf } from './verdict.js'

async function month(...options: string[]): Promise<string> {
  await using program = new Program(process.execPath, ['dist/test/chaos/month/main.js', ...options])
  const { stdout, stderr } = await program.ended(45 * 60_000)
  return stdout + stderr
}

/** Each change to a good ledger, and the finding that it must give. */
const PLANTED: readonly [RegExp, (ledger: MonthLedger) => unknown][] = [
  [/charged twice/, ({ charges }) => charges.push({ ...charges[0]!, id: 'another' })],
  [/neither stored nor listed/, ({ charges }) => charges.push({ order: -1, id: 'another', atMs: 0 })],
  [/receipt without a charge/, ({ charges }) => charges.shift()],
  [/confirmed, but not stored/, ({ storedOrders }) => storedOrders.splice(0)],
  [/shipments do not add up/, ({ shipments }) => Object.assign(shipments, { stored: 0 })],
  [
    /became unknown, between/,
    ({ unknownKeys }) => unknownKeys.push({ ...unknownKeys[0]!, fromMs: 0, toMs: 1 }),
  ],
  [/names no order/, ({ unknownKeys }) => unknownKeys.push({ key: 'shop/payments/a', fromMs: 0, toMs: 1 })],
  [/made twice/, ({ payouts }) => payouts.push(payouts[0]!)],
  [/was missed/, ({ dues }) => dues.push(0)],
  [/cents instead of/, ({ payouts }) => payouts.map((payout) => payout.cents++)],
  [/cron job ran 2 times/, ({ cronRuns }) => cronRuns.push(2)],
  [/has no record/, ({ recordedRuns }) => delete recordedRuns['shop/payout']],
  [/cron job has 0 recorded successes/, ({ recordedRuns }) => delete recordedRuns.payout],
  [/cron job has stored/, ({ storedCronRuns }) => storedCronRuns.pop()],
  [
    /overlap/,
    (ledger) =>
      Object.assign(ledger, { reminders: `${ledger.reminders}sending reminders with token 9999999\n` }),
  ],
  [
    /Surprise fired/,
    (ledger) => Object.assign(ledger, { alerts: [{ name: 'Surprise', fromMs: 0, toMs: 1 }] }),
  ],
  [/did not raise LockkeeperLocksLost/, (ledger) => Object.assign(ledger, { alerts: [] })],
  [/rows grew from 200 to 300/, ({ sizes }) => Object.assign(sizes, { rows: [100, 200, 300] })],
]

describe('a compressed month of the shop', { skip: LEFT_TO_FULL_RUN || NO_MONTH }, () => {
  let saved: string

  it('keeps every promise of the ledger', async (t) => {
    const output = await month()
    t.diagnostic(output)
    assert.match(output, /The ledger has 0 findings/)
    saved = readFileSync(join(/go to (.*)/.exec(output)![1]!, 'ledger.json'), 'utf8')
  })

  it('rejects that ledger with each kind of harm', () => {
    assert.deepEqual(findingsOf(JSON.parse(saved)), [])
    for (const [finding, plant] of PLANTED) {
      const ledger = JSON.parse(saved)
      plant(ledger)
      assert.match(findingsOf(ledger).join('\n'), finding)
    }
  })

  it('finds the harm if a deployment gives work no time to finish', async () => {
    assert.match(await month('--minutes', '2', '--planted-bug'), /during a deployment of the shop/)
  })
})

describe('the names of a month with two outages', () => {
  /** A key is stored in each second, and the listings are 30 s apart. */
  function growthOfNames(isLeaked: (second: number) => boolean): string[] {
    const isOutage = (second: number) => [290, 670].some((from) => second >= from && second < from + 75)
    const keys = [...Array(1_800).keys()].filter((second) => !isOutage(second))
    const [ages, ledger] = [new NameAges(), new MonthLedger()]
    ledger.sizes.names = Array.from({ length: 60 }, (_, k) => {
      const now = 30 * (k + 1)
      const kept = keys.filter((key) => key <= now && (now - key < KEY_MINUTES * 60 || isLeaked(key)))
      return ages.countOld(kept.map(String), now * 1_000)
    })
    return findingsOf(ledger).filter((finding) => finding.includes('grew'))
  }

  it('do not grow when the payments resume', () => {
    assert.deepEqual(
      growthOfNames(() => false),
      [],
    )
  })

  it('grow if one key in twenty is never removed', () => {
    assert.match(growthOfNames((second) => second % 20 === 0).join(), /the names grew/)
  })
})
