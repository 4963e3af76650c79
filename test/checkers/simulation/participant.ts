import type { Connector } from '../../../src/client/ports.js'
import {
  type AcquireRequest,
  type AcquireResponse,
  ClaimMode,
  type ClaimNotice,
  NoticeKind,
  RefusalCode,
  type ReleaseRequest,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { Operation } from '../../../src/protocol/operations.js'
import type { ClientNetwork } from '../../../src/testing/simulated/client-network.js'
import type { Process } from '../../../src/testing/simulated/process.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import { operation, PLAIN_CLAIM } from '../../unit/service/plain.js'
import { Actor } from './actor.js'
import type { ClientChecks } from './client-checks.js'
import type { History } from './history.js'
import type { LoggedClaim, LogModel } from './log-model.js'
import { SessionOver, type WireResult, WireSession } from './wire-session.js'

export interface ParticipantParts {
  readonly process: Process
  readonly random: Random
  readonly network: ClientNetwork
  /** The addresses of the current nodes. */
  readonly addresses: () => readonly string[]
  readonly ttlMs: number
  /** How long it usually holds something, in ms. */
  readonly holdMs: number
  readonly log: LogModel
  readonly checks: ClientChecks
  readonly history: History
  /** One use of the cluster, from the beginning to the end. */
  readonly story: (participant: Participant) => Promise<void>
}

/** Fields of the request that differ from the defaults. */
export type ClaimFields = Partial<AcquireRequest>

export interface GrantedClaim extends AcquireResponse {
  readonly label: string
}

/** Refusals that are caused by other participants. */
const EXPECTED: ReadonlySet<RefusalCode> = new Set([
  RefusalCode.TIMEOUT,
  // The reply was lost, and the stored result has expired.
  RefusalCode.STALE_REQUEST,
  RefusalCode.CANCELLED,
  RefusalCode.NOT_HELD,
  RefusalCode.CONFLICT,
  RefusalCode.DEADLOCK,
  RefusalCode.INVALID,
  RefusalCode.PERMISSION_DENIED,
])
const STORIES_AT_A_TIME = 3
const READ_MS_MAX = 1_000
const NOTICE_TIMEOUT_MS = 20_000

/**
 * A program that uses all operations of the contract, several at a time, in one session
 * after the other: some sessions are closed, others expire.
 */
export class Participant extends Actor {
  readonly #parts: ParticipantParts
  readonly #reads: Connector
  #session: WireSession | undefined
  #calls = 0

  constructor(parts: ParticipantParts) {
    super()
    this.#parts = parts
    this.#reads = parts.network.connector(parts.process)
    this.begin(() => this.#live())
  }

  get random(): Random {
    return this.#parts.random
  }

  get level(): number {
    return this.#parts.log.level
  }

  // ---- for stories; each rejects with `SessionOver` when the session has ended

  /** Undefined: it was refused, or the work had been done already. */
  async acquire(names: readonly string[], fields: ClaimFields = {}): Promise<GrantedClaim | undefined> {
    const { log, process, random } = this.#parts
    const label = `${process.name}-${++this.#calls}`
    const value: AcquireRequest = { ...PLAIN_CLAIM, ...fields, names: [...names], label }
    const result = await this.#ask({ $case: 'acquire', value }, (cancel) => {
      // A request without a wait limit is cancelled at some time.
      if (value.waitMs === 0 && !value.ifAvailable && value.mode !== ClaimMode.MEMBER)
        process.clock.after(random.exponential(1_000), cancel)
    })
    if (result.$case !== 'acquire' || result.value.storedResult !== undefined) {
      log.callEnded(label)
      return undefined
    }
    this.#checkGrant(label, value, result.value)
    return { label, ...result.value }
  }

  /** An acquire whose response may have no claim. Undefined: it was refused, or cancelled after a while. */
  async offer(name: string, fields: ClaimFields): Promise<AcquireResponse | undefined> {
    const { process, random } = this.#parts
    const value = { ...PLAIN_CLAIM, ...fields, names: [name], label: `${process.name}-${++this.#calls}` }
    const result = await this.#ask({ $case: 'acquire', value }, (cancel) =>
      process.clock.after(random.exponential(2_000), cancel),
    )
    return result.$case === 'acquire' ? result.value : undefined
  }

  /** It is often cancelled before its reply. */
  async acquireAny(names: string[], count: number): Promise<GrantedClaim[]> {
    const { log, process, random } = this.#parts
    const label = `${process.name}-${++this.#calls}`
    const result = await this.#ask(operation('acquireAny', { names, count, label }), (cancel) =>
      process.clock.after(random.exponential(50), cancel),
    )
    log.callEnded(label)
    return (result.$case === 'acquireAny' ? result.value.grants : []).map(({ index, token }) => {
      const grant = { label, token, permitNumbers: [], storedResult: undefined }
      this.#checkGrant(label, PLAIN_CLAIM, grant)
      if (log.byToken.get(token)?.names[0] !== names[index])
        this.#broken('a grant differs from the log', grant)
      return grant
    })
  }

  async release({ token }: GrantedClaim, more: Partial<ReleaseRequest> = {}): Promise<void> {
    const claim = this.#parts.log.byToken.get(token)!
    const result = await this.#ask(operation('release', { token, ...more }))
    if (result.$case === 'release' && claim.end === undefined && claim.options.owner === '')
      this.#broken('P5 exactly once: a release was acknowledged that is not in the log', { claim })
    if (result.$case === 'refusal' && claim.end === 'forced') await this.#expectLoss(claim)
  }

  /** Returns whether it was accepted. */
  async do(operation: Operation): Promise<boolean> {
    return (await this.#ask(operation)).$case !== 'refusal'
  }

  get wallMs(): number {
    return this.#parts.log.now.wallMs
  }

  hold(): Promise<void> {
    return this.#pause(this.random.exponential(this.#parts.holdMs))
  }

  /** The ids of the claims that wait for the name, according to a node. */
  async waiters(name: string): Promise<number[]> {
    const { addresses, random, log, checks } = this.#parts
    const askedIndex = log.newestIndex
    try {
      const address = random.pick(addresses())
      const { name: state } = await this.#reads.call(address, 'getName', { name }, READ_MS_MAX)
      checks.read(askedIndex, state!)
      return state!.waiters.map(({ id }) => id)
    } catch {
      // Without a reply, there is no successor to choose.
      return []
    }
  }

  // ---- its sessions

  async #live(): Promise<void> {
    while (!this.isEnding) {
      const session = new WireSession({ ...this.#parts, onNotice: (notice) => this.#noticed(notice) })
      this.#session = session
      await session.open()
      // Leaves the session to expire, whatever it holds.
      if (this.random.chance(0.4))
        this.#parts.process.clock.after(this.random.exponential(8_000), () => session.abandon())
      await Promise.all(Array.from({ length: STORIES_AT_A_TIME }, () => this.#work(session)))
      await session.ask(operation('closeSession')).catch(ignoreSessionOver)
      session.abandon()
    }
  }

  async #work(session: WireSession): Promise<void> {
    while (!this.isEnding && !session.isOver) {
      await this.#parts.story(this).catch((error: unknown) => {
        if (!(error instanceof SessionOver)) this.#broken('unexpected error', { error })
      })
      await this.hold()
    }
  }

  async #ask(operation: Operation, onSent?: (cancel: () => void) => void): Promise<WireResult> {
    const result = await this.#session!.ask(operation, onSent)
    if (result.$case === 'refusal' && !EXPECTED.has(result.value.code))
      this.#broken('unexpected refusal', { operation, result })
    return result
  }

  #checkGrant(label: string, asked: AcquireRequest, { token, permitNumbers }: AcquireResponse): void {
    const claim = this.#parts.log.byToken.get(token)
    const isReentrant = asked.reentrant && claim?.options.owner === asked.owner
    if (claim?.label !== label && !isReentrant)
      this.#broken('P5 exactly once: a grant that is not in the log', { label, token, claim })
    if (claim?.session !== this.#session!.id || claim.permitNumbers.join() !== permitNumbers.join())
      this.#broken('a grant differs from the log', { label, token, permitNumbers, claim })
  }

  #noticed({ kind, token }: ClaimNotice): void {
    const claim = this.#parts.log.byToken.get(token)
    if (kind === NoticeKind.LOST && claim?.end !== 'forced')
      this.#broken('notices: a loss was reported that is not in the log', { token, claim })
  }

  /** The notice comes at once, or when the session is attached the next time. */
  async #expectLoss(claim: LoggedClaim): Promise<void> {
    const session = this.#session!
    const { clock } = this.#parts.process
    for (const sinceMs = clock.nowMs(); !session.isOver && !session.losses.has(claim.token!);) {
      if (clock.nowMs() - sinceMs > NOTICE_TIMEOUT_MS)
        return this.#broken('notices: a holder was never notified of its loss', { claim })
      await this.#pause(20)
    }
  }

  #broken(promise: string, facts: Record<string, unknown>): void {
    this.#parts.history.broken(promise, { participant: this.#parts.process.name, ...facts })
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#parts.process.clock.after(ms, resolve))
  }
}

function ignoreSessionOver(error: unknown): void {
  if (!(error instanceof SessionOver)) throw error
}
