import assert from 'node:assert/strict'
import type { ClientDriver, DriverOnce } from '../clients/driver.js'
import { TTL_MS } from './libraries.js'

const NEW_KEY_EVERY_MS = 500
/** Most work succeeds. Only work that ends with `not done` has no effect. */
const WORKS: readonly Partial<DriverOnce>[] = [
  ...Array(9).fill({}),
  { fails: true },
  { ends: 'not done' },
  // Go does not cancel strict work with its caller. In the other languages, the cancellation comes before this limit.
  { ends: 'when stopped', maxHoldMs: 3 * TTL_MS },
]

/** One call of strict `once`. Its work returns the id of the call. */
export interface OnceCall {
  readonly id: number
  readonly key: string
  /** How often its work has taken effect. */
  readonly effects: number
  readonly result?: unknown
  /** What its error has reported, or `pending` until the call ends. */
  readonly outcome?: string
}

/** Records the effects of strict `once` outside the cluster, as a payment provider would. */
export class OnceLedger {
  readonly #ended: OnceCall[] = []
  readonly #pending = new Set<() => OnceCall>()
  #lastId = 0

  constructor(readonly random: () => number) {}

  /** Includes the calls in progress, with their effects so far. */
  get calls(): OnceCall[] {
    return [...this.#ended, ...[...this.#pending].map((soFar) => ({ ...soFar(), outcome: 'pending' }))]
  }

  /** The driver must do no other work meanwhile. Clients mostly compete for the newest key, and sometimes repeat an old one. */
  async call(driver: ClientDriver): Promise<void> {
    const { random } = this
    const id = ++this.#lastId
    const key = `chaos/once/${Math.floor((performance.now() / NEW_KEY_EVERY_MS) * (1 - random() ** 30))}`
    const work = WORKS[Math.floor(random() * WORKS.length)]!
    const { length } = driver.events
    const soFar = (): OnceCall => {
      const runs = driver.events.slice(length).filter((event) => event === 'working').length
      return { id, key, effects: work.ends === 'not done' ? 0 : runs }
    }
    this.#pending.add(soFar)
    const call = driver.call('once', { name: key, strict: true, result: id, ...work })
    const timer = setTimeout(() => call.cancel(), random() * 2 * TTL_MS)
    const end = await call.then(
      (result) => ({ result }),
      ({ outcome = 'unknown' }) => ({ outcome }),
    )
    clearTimeout(timer)
    this.#pending.delete(soFar)
    this.#ended.push({ ...soFar(), ...end })
  }
}

export function isReplay({ outcome, effects }: OnceCall): boolean {
  return outcome === undefined && effects === 0
}

/** Throws unless each key had at most one effect, and each call has reported the truth about it. */
export function judgeLedger(calls: readonly OnceCall[]): string {
  const performers = new Map<string, number>()
  for (const { id, key, effects, outcome } of calls.filter(({ effects }) => effects > 0)) {
    assert.ok(effects === 1 && !performers.has(key), `${key} has taken effect twice`)
    assert.notEqual(outcome, 'not done', `${key} has taken effect, and was reported as not done`)
    performers.set(key, id)
  }
  const answered = calls.filter(({ outcome }) => outcome === undefined)
  const pending = calls.filter(({ outcome }) => outcome === 'pending')
  for (const { key, result } of answered) {
    // Each driver has its own pipe, so a replay can be read before the effect of a pending call.
    const performer =
      performers.get(key) ?? pending.find((call) => call.key === key && call.id === result)?.id
    assert.equal(result, performer, `${key} has a result that its work did not return`)
  }
  const replays = calls.filter(isReplay).length
  return `The ledger has ${performers.size} effects and ${replays} replays in ${calls.length} calls of once.`
}
