import type { Keeper } from '../../../src/client/keeper.js'
import { outcomeOf } from '../../../src/client/outcome.js'
import { NotDoneError } from '../../../src/client/primitives/once/not-done.js'
import { NoResultError } from '../../../src/client/primitives/once/stored-result.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import type { History } from './history.js'
import type { LogModel } from './log-model.js'

/** All clients pay the same few orders at a time, and move on to new ones with the cluster's clock. */
const ORDER_MS = 500
const TTL_MS = 3_000

/** An error of the work, which may have taken effect. */
class PaymentFailed extends Error {}

/** The ledger of the strict work of all clients. It knows what has really begun, and asks the log only when a record has expired. */
export class Payments {
  readonly #log: LogModel
  readonly #history: History
  /** The calls whose work has begun and was not declared as not done, by key. */
  readonly #begun = new Map<string, Set<string>>()

  constructor(log: LogModel, history: History) {
    this.#log = log
    this.#history = history
  }

  /** Rejects as `keeper.once()` does, except with the errors that belong to this work. */
  async pay(keeper: Keeper, label: string, random: Random, hold: () => Promise<void>): Promise<void> {
    const key = `charge/${Math.floor(this.#log.at / ORDER_MS) + random.pick([0, 0, 1])}`
    if (random.chance(0.1)) return await keeper.forceRelease(key).then(ignore, ignore)
    const begun = this.#begun.get(key) ?? new Set()
    this.#begun.set(key, begun)
    const work = async (): Promise<string> => {
      this.#log.saw('strict work began')
      if (begun.add(label).size > 1 + this.#log.expiriesOf(key))
        this.#history.broken('once: strict work began twice', { key, begun: [...begun] })
      await hold()
      if (random.chance(0.7)) return label
      if (random.chance(0.4)) throw new PaymentFailed()
      begun.delete(label)
      throw new NotDoneError('declined')
    }
    const options = {
      ttl: `${TTL_MS}ms` as const,
      label,
      waitMs: random.pick([0, 200, 3_000]),
      lockDelayMs: random.pick([0, 300]),
    }
    try {
      const payer = await keeper.once(key, work, options)
      if (!begun.has(payer)) this.#history.broken('once: the result of work that has not run', { key, payer })
    } catch (error) {
      if (outcomeOf(error) === 'notDone' && begun.has(label))
        this.#history.broken('once: work that has begun is reported as not done', { key, label, error })
      if (![PaymentFailed, NotDoneError, NoResultError].some((kind) => error instanceof kind)) throw error
    }
  }
}

function ignore(): void {}
