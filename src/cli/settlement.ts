import { ConnectError } from '../client/errors.js'
import { notDoneName, type ResultName, settledName } from '../client/primitives/once/settlement.js'
import { MARKERS } from '../client/primitives/once/stored-result.js'
import { runningName } from '../client/primitives/once/turn.js'
import { randomKey } from '../platform/random.js'
import {
  AcquireRequest,
  ClaimMode,
  ReleaseRequest,
  type SessionCredentials,
} from '../protocol/lockkeeper/v1/lockkeeper.js'
import { descriptionIn, KEY_SUFFIXES } from '../protocol/once-keys.js'
import { ClusterCalls } from './cluster-calls.js'
import { CliError, EXIT } from './exit-codes.js'
import { sessionLabel } from './running/session.js'

/** The session and the suspension outlast all calls and their retries. */
const SETTLE_MS_MAX = 60_000
/** Callers hold the names of a settlement for a moment when they look for one. */
const WAIT_MS = 3_000

interface UnknownKey {
  readonly leftMs: number
  /** The token of the stored marker, if there is one. */
  readonly token: number | undefined
  readonly isMarkLeft: boolean
  readonly isSuspended: boolean
}

/** Records what an operator has found out about one key of `once` whose outcome is unknown. */
export class KeySettlement implements AsyncDisposable {
  readonly #calls: ClusterCalls
  readonly #key: string
  #session: SessionCredentials | undefined
  #seq = 0

  constructor(addresses: readonly string[], key: string) {
    this.#calls = new ClusterCalls(addresses)
    this.#key = key
  }

  /**
   * The key is suspended meanwhile. That keeps callers from starting the work, needs the permission "force", and is audited.
   *
   * @param result what callers get from now on, or undefined if the work has done nothing
   */
  async settle(result: string | undefined, note: string): Promise<void> {
    const name = this.#key
    if ((await this.#inspect()).isSuspended)
      throw new CliError(
        EXIT.tempFail,
        `"${name}" is suspended, so nothing was changed; wait, or run "lockkeeper resume"`,
      )
    const opening = { ttlMs: SETTLE_MS_MAX, label: sessionLabel(), key: randomKey() }
    this.#session = (await this.#calls.call('openSession', opening)).session
    const verdict = `as ${result === undefined ? 'not done' : 'done'}: ${note}`
    const resume = (how: string) =>
      this.#calls.call('resume', { ...this.#next(), name, note: `${how} ${verdict}` })
    await this.#calls.call('suspend', {
      ...this.#next(),
      name,
      forMs: SETTLE_MS_MAX,
      note: `settling ${verdict}`,
    })
    try {
      await this.#record(result)
    } catch (error) {
      if (error instanceof ConnectError)
        throw new CliError(
          EXIT.unavailable,
          `it is unknown whether "${name}" was settled, so check it again: ${error.message}`,
        )
      await resume('not settled').catch(ignore)
      throw error
    }
    await this.#clearDescriptions().catch(ignore)
    await resume('settled').catch(ignore)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const session = this.#session
    if (session !== undefined) await this.#calls.call('closeSession', { session }).catch(ignore)
    this.#calls[Symbol.dispose]()
  }

  async #record(result: string | undefined): Promise<void> {
    // This claim keeps out other operators, and callers whom an earlier settlement has allowed to run the work.
    const settled = await this.#hold(settledName(this.#key))
    const { leftMs, token, isMarkLeft } = await this.#inspect()
    if (result !== undefined) return await this.#release({ token: settled, result, resultTtlMs: leftMs })
    const permission = token === undefined ? 0 : await this.#hold(notDoneName(this.#key, token))
    if (isMarkLeft) await this.#endCooldown(runningName(this.#key))
    if (permission > 0) await this.#release({ token: permission, result: 'true', resultTtlMs: leftMs })
  }

  async #clearDescriptions(): Promise<void> {
    const prefix = this.#key + KEY_SUFFIXES.about
    const { names } = await this.#calls.call('listNames', { prefix, after: '', pageSize: 0 })
    for (const { name, cooldownLeftMs } of names)
      if (cooldownLeftMs > 0 && descriptionIn(name)?.key === this.#key) await this.#endCooldown(name)
  }

  /** Only a steal does that. */
  async #endCooldown(name: string): Promise<void> {
    await this.#release({ token: await this.#acquire({ names: [name], steal: true }) })
  }

  /** Rejects unless the outcome is unknown. */
  async #inspect(): Promise<UnknownKey> {
    const read = async (name: string) => (await this.#calls.call('getName', { name })).name!
    const refusal = (code: number, why: string) =>
      new CliError(code, `"${this.#key}" ${why}, so nothing was changed`)
    // A caller stores its result before it releases the mark, so the mark is read first.
    const mark = await read(runningName(this.#key))
    const [key, settled] = await Promise.all([read(this.#key), read(settledName(this.#key).names[0]!)])
    const { storedResult: stored } = key
    if (settled.storedResult !== undefined || (stored !== undefined && stored.data !== MARKERS.unknown))
      throw refusal(EXIT.conflict, 'is recorded as done')
    if (mark.holderCount + key.holderCount > 0)
      throw refusal(EXIT.tempFail, 'is held by a caller that may still be working')
    const leftMs = Math.max(key.storedResultLeftMs, mark.cooldownLeftMs)
    if (leftMs === 0) throw refusal(EXIT.conflict, 'has no work with an unknown outcome')
    return {
      leftMs,
      token: stored?.token,
      isMarkLeft: mark.cooldownLeftMs > 0,
      isSuspended: key.suspension !== undefined,
    }
  }

  /** Resolves with 0 if the name has a result already. */
  #hold(name: ResultName): Promise<number> {
    return this.#acquire({ ...name, mode: ClaimMode.ONCE })
  }

  async #acquire(fields: Partial<AcquireRequest>): Promise<number> {
    const request = { ...AcquireRequest.decode(EMPTY), ...fields, ...this.#next(), waitMs: WAIT_MS }
    return (await this.#calls.call('acquire', request)).token
  }

  async #release(fields: Partial<ReleaseRequest>): Promise<void> {
    await this.#calls.call('release', { ...ReleaseRequest.decode(EMPTY), ...fields, ...this.#next() })
  }

  #next(): Pick<AcquireRequest, 'session' | 'slot' | 'seq'> {
    return { session: this.#session, slot: 1, seq: ++this.#seq }
  }
}

/** It decodes to a message with default values. */
const EMPTY = new Uint8Array()

/** The session, the suspension and descriptions also end by themselves. */
function ignore(): void {}
