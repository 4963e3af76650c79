import assert from 'node:assert/strict'
import type { ClientDriver, DriverOnce } from '../clients/driver.js'
import { TTL_MS } from './libraries.js'

const NEW_KEY_EVERY_MS = 500
/** Most work succeeds. Only work that ends with `not done` has no effect. */
const WORKS: readonly Partial<DriverOnce>[] = [
  ...Array(9).fill({}),
  { fails: true },
  { ends: 'not done' },
  { ends: 'when stopped' },
]

/** One call of strict `once`. Its work returns the id of the call. */
export interface OnceCall {
  readonly id: number
  readonly key: string
  /** How often its work has taken effect. */
  readonly effects: number
  readonly result?: unknown
  /** What its error has reported. */
  readonly outcome?: string
}

/** Records the effects of strict `once` outside the cluster, as a payment provider would. */
export class OnceLedger {
  readonly calls: OnceCall[] = []
  #lastId = 0

  constructor(readonly random: () => number) {}

  /** The driver must do no other work meanwhile. Clients mostly compete for the newest key, and sometimes repeat an old one. */
  async call(driver: ClientDriver): Promise<void> {
    const { random } = this
    const id = ++this.#lastId
    const key = `chaos/once/${Math.floor((performance.now() / NEW_KEY_EVERY_MS) * (1 - random() ** 30))}`
    const work = WORKS[Math.floor(random() * WORKS.length)]!
    const { length } = driver.events
    const call = driver.call('once', { name: key, strict: true, result: id, ...work })
    const timer = setTimeout(() => call.cancel(), random() * 2 * TTL_MS)
    const end = await call.then(
      (result) => ({ result }),
      ({ outcome = 'unknown' }) => ({ outcome }),
    )
    clearTimeout(timer)
    const runs = driver.events.slice(length).filter((event) => event === 'working').length
    this.calls.push({ id, key, effects: work.ends === 'not done' ? 0 : runs, ...end })
  }
}

/** Throws unless each key had at most one effect, and each call has reported the truth about it. All calls must have ended. */
export function judgeLedger(calls: readonly OnceCall[]): string {
  const performers = new Map<string, number>()
  for (const { id, key, effects, outcome } of calls.filter(({ effects }) => effects > 0)) {
    assert.ok(effects === 1 && !performers.has(key), `${key} has taken effect twice`)
    assert.notEqual(outcome, 'not done', `${key} has taken effect, and was reported as not done`)
    performers.set(key, id)
  }
  const answered = calls.filter(({ outcome }) => outcome === undefined)
  for (const { key, result } of answered)
    assert.equal(result, performers.get(key), `${key} has a result that its work did not return`)
  const replays = answered.filter(({ effects }) => effects === 0).length
  assert.ok(replays > 0, 'no result of once was replayed')
  return `The ledger has ${performers.size} effects and ${replays} replays in ${calls.length} calls of once.`
}
