import { ConnectError } from '../../client/errors.js'
import { LIMITS } from '../../machine/commands/limits.js'
import { randomKey } from '../../platform/random.js'
import type { SessionCredentials } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { RequestTo, ResponseOf } from '../../protocol/methods.js'
import { ClusterCalls } from '../cluster-calls.js'
import { CliError, EXIT } from '../exit-codes.js'
import { sessionLabel } from './session.js'

type InterventionMethod =
  | 'forceRelease'
  | 'requestRelease'
  | 'suspend'
  | 'resume'
  | 'resize'
  | 'settle'
  | 'runSchedule'
  | 'forgetSchedule'

/**
 * The session is never renewed. It is replaced after this long, while its remaining TTL still covers a call's
 * retries.
 */
const SESSION_USE_MS = LIMITS.operatorTtlMs / 3
const CLOSE_MS = 1_000

/**
 * Performs each intervention at most once, despite retries. It uses an operator session, which has its own
 * limit.
 */
export class Interventions implements AsyncDisposable {
  readonly #calls: ClusterCalls
  #session: SessionCredentials | undefined
  #usableUntilMs = 0
  #seq = 0

  constructor(addresses: readonly string[]) {
    this.#calls = new ClusterCalls(addresses)
  }

  /**
   * Calls must not overlap. Rejects with the client library's errors, or with a `CliError` if the outcome is
   * unknown.
   */
  async perform<M extends InterventionMethod>(
    method: M,
    fields: Omit<RequestTo<M>, 'session' | 'slot' | 'seq'>,
  ): Promise<ResponseOf<M>> {
    if (performance.now() >= this.#usableUntilMs) await this.#replaceSession()
    const request = { ...fields, session: this.#session, slot: 0, seq: ++this.#seq } as RequestTo<M>
    try {
      return await this.#calls.call(method, request)
    } catch (error) {
      if (!(error instanceof ConnectError)) throw error
      throw new CliError(
        EXIT.unavailable,
        `it is unknown whether this was done, so check "lockkeeper show": ${error.message}`,
      )
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#closeSession()
    this.#calls[Symbol.dispose]()
  }

  async #replaceSession(): Promise<void> {
    await this.#closeSession()
    this.#usableUntilMs = performance.now() + SESSION_USE_MS
    const request = {
      ttlMs: LIMITS.operatorTtlMs,
      label: sessionLabel(),
      key: randomKey(),
      forInterventions: true,
    }
    this.#session = (await this.#calls.call('openSession', request)).session
  }

  /** Ignores failures, because the session expires by itself. */
  async #closeSession(): Promise<void> {
    const session = this.#session
    if (session !== undefined)
      await this.#calls.call('closeSession', { session }, CLOSE_MS).catch(() => undefined)
  }
}
