import { type LogIndex, NOBODY, type NodeId } from '../../../raft/index.js'
import type { Command, CommandReply, SessionAndKey, SessionId } from '../../machine/commands/command.js'
import { refuse } from '../../machine/commands/refusals.js'
import { isSteady } from '../../machine/sessions/renewals.js'
import { isRenewable } from '../../machine/sessions/sessions.js'
import type { Clock, Timer } from '../../platform/clock.js'
import { traitsOf } from '../command-traits/command-traits.js'
import type { RenewedItem, RenewItem, Transport } from '../ports/transport.js'
import type { Proposals, ReplyListener } from '../proposals/proposals.js'
import type { Replica } from '../replica.js'
import type { SteadySessions } from './steady-sessions.js'

export interface UnloggedRenewalsParts {
  readonly self: NodeId
  readonly replica: Pick<Replica, 'status' | 'machine' | 'appliedIndex'>
  readonly proposals: Pick<Proposals, 'submit'>
  readonly steadySessions: Pick<SteadySessions, 'renew'>
  readonly transport: Pick<Transport, 'send'>
  readonly clock: Clock
  /**
   * The number of the first request. It is random, so that answers to an earlier process of this node cannot
   * match.
   */
  readonly firstNumber: number
  readonly waitMsMax: number
}

const WAIT_SHARE_OF_TTL = 1 / 50
/**
 * Renewals are sent at once when this many sessions wait. This is below the concurrent renewals of one etcd
 * stream, so batching does not throttle such a stream.
 */
const WAITING_MAX = 100
/**
 * No further renewal is added to a request with this many sessions, because all are answered in one turn of
 * the event loop.
 */
const REQUEST_SESSIONS = 1_000
/** After this time, the request or its answer has probably been lost. */
const UNANSWERED_MS = 1_000

const NO_ROOM = refuse(
  'BUSY',
  'too many renewals are in progress at this node; send the same one again later',
)

interface WaitingRenewal {
  readonly command: Command
  readonly sessions: readonly SessionAndKey[]
  readonly listener: ReplyListener
}

interface RenewalRequest {
  readonly renewals: readonly WaitingRenewal[]
  readonly timeout: Timer
  /** The read index, once the leader has answered. */
  index: LogIndex | undefined
  refused: ReadonlySet<SessionId>
}

/**
 * Renews steady sessions (see `SteadySessions`) without a log entry. This node asks the leader to confirm the
 * renewals, like a read, and replies from its own state. If that fails, the renewal goes through the log.
 */
export class UnloggedRenewals {
  readonly #parts: UnloggedRenewalsParts
  /** Each session has at most one renewal here, which bounds the memory. */
  readonly #inProgress = new Set<SessionId>()
  readonly #requests = new Map<number, RenewalRequest>()
  #nextNumber: number
  #waiting: WaitingRenewal[] = []
  #waitingCount = 0
  #sendAtMs = Number.POSITIVE_INFINITY
  #timer: Timer | undefined
  #lastSent = { atMs: Number.NEGATIVE_INFINITY, ids: new Set<SessionId>() }
  #leader = NOBODY
  #isStopped = false

  constructor(parts: UnloggedRenewalsParts) {
    this.#parts = parts
    this.#nextNumber = parts.firstNumber
  }

  /**
   * Queues a renewal, which waits up to `waitMsMax` to share a request with others. Returns false, and does
   * nothing, if the command must go through the log.
   */
  submit(command: Command, listener: ReplyListener, waitMsMax: number): boolean {
    const sessions = traitsOf(command).renewedSessions(command)
    if (sessions.length === 0 || this.#isStopped) return false
    let waitMs = Math.min(waitMsMax, this.#parts.waitMsMax)
    for (const { session: id, key } of sessions) {
      const session = this.#parts.replica.machine.sessions.get(id)
      if (session?.key !== key || !isSteady(session) || this.#inProgress.has(id)) return false
      // Do not wait if the session was in the last request, because that would slow down a program that
      // renews in a loop.
      waitMs = this.#lastSent.ids.has(id) ? 0 : Math.min(waitMs, session.ttlMs * WAIT_SHARE_OF_TTL)
    }
    for (const { session } of sessions) this.#inProgress.add(session)
    this.#waiting.push({ command, sessions, listener })
    this.#waitingCount += sessions.length
    this.#sendBy(this.#lastSent.atMs + (this.#waitingCount < WAITING_MAX ? waitMs : 0))
    return true
  }

  /** Handles a peer's request if this node leads, and otherwise refuses it. */
  onRequest(from: NodeId, { number, sessions }: RenewItem): void {
    this.#parts.steadySessions.renew(sessions, (index, refused) =>
      this.#parts.transport.send(from, { kind: 'renewed', number, index, refused }),
    )
  }

  onAnswer({ number, index, refused }: Omit<RenewedItem, 'kind'>): void {
    const request = this.#requests.get(number)
    if (request === undefined) return
    if (index === 0) return this.#end(number, false)
    request.index = index
    request.refused = new Set(refused)
    if (index <= this.#parts.replica.appliedIndex) this.#end(number, true)
  }

  /** Call this after this node has applied entries or installed a snapshot. */
  onProgress(): void {
    for (const [number, { index }] of this.#requests)
      if (index !== undefined && index <= this.#parts.replica.appliedIndex) this.#end(number, true)
  }

  /**
   * After a change of leader, sends the open renewals through the log, because the old leader may never
   * answer.
   */
  onStatus(): void {
    const { leader } = this.#parts.replica.status
    if (leader === this.#leader) return
    this.#leader = leader
    for (const number of [...this.#requests.keys()]) this.#end(number, false)
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    for (const { timeout } of this.#requests.values()) timeout.cancel()
    this.#requests.clear()
  }

  /**
   * Sends the waiting renewals at `atMs` at the latest. The wait counts from the previous request, so a lone
   * renewal is not delayed.
   */
  #sendBy(atMs: number): void {
    if (atMs >= this.#sendAtMs) return
    const { clock } = this.#parts
    const delayMs = atMs - clock.nowMs()
    this.#timer?.cancel()
    this.#sendAtMs = delayMs > 0 ? atMs : Number.NEGATIVE_INFINITY
    if (delayMs > 0) this.#timer = clock.after(delayMs, this.#sendAll)
    else clock.soon(this.#sendAll)
  }

  readonly #sendAll = (): void => {
    if (this.#isStopped) return
    const waiting = this.#waiting
    this.#waiting = []
    this.#waitingCount = 0
    this.#sendAtMs = Number.POSITIVE_INFINITY
    this.#lastSent = { atMs: this.#parts.clock.nowMs(), ids: new Set() }
    for (let next = 0; next < waiting.length;) {
      const first = next
      const ids: SessionId[] = []
      while (next < waiting.length && ids.length < REQUEST_SESSIONS)
        for (const { session } of waiting[next++]!.sessions) ids.push(session)
      this.#send(waiting.slice(first, next), ids)
    }
  }

  #send(renewals: readonly WaitingRenewal[], sessions: readonly SessionId[]): void {
    const { self, replica, steadySessions, transport, clock } = this.#parts
    const { leader } = replica.status
    const number = this.#nextNumber++
    for (const id of sessions) this.#lastSent.ids.add(id)
    const timeout = clock.after(UNANSWERED_MS, () => this.#end(number, false))
    this.#requests.set(number, { renewals, timeout, index: undefined, refused: new Set() })
    if (leader === NOBODY) this.#end(number, false)
    else if (leader !== self) transport.send(leader, { kind: 'renew', number, sessions })
    else steadySessions.renew(sessions, (index, refused) => this.onAnswer({ number, index, refused }))
  }

  #end(number: number, isConfirmed: boolean): void {
    const { renewals, timeout, refused } = this.#requests.get(number)!
    this.#requests.delete(number)
    timeout.cancel()
    for (const { command, sessions, listener } of renewals) {
      for (const { session } of sessions) this.#inProgress.delete(session)
      const reply = isConfirmed ? this.#replyTo(command, sessions, refused) : undefined
      if (reply !== undefined) listener.onReply(reply)
      else if (!this.#parts.proposals.submit(command, listener)) listener.onReply(NO_ROOM)
    }
  }

  /**
   * Returns undefined if a session was not renewed or has ended since. The renewal then goes through the log.
   */
  #replyTo(
    { op }: Command,
    renewed: readonly SessionAndKey[],
    refused: ReadonlySet<SessionId>,
  ): CommandReply | undefined {
    const { sessions, at } = this.#parts.replica.machine
    const ttlsMs: number[] = []
    for (const { session: id } of renewed) {
      const session = sessions.get(id)
      if (session === undefined || refused.has(id) || !isRenewable(session, at)) return undefined
      ttlsMs.push(session.ttlMs)
    }
    return op === 'keepAlive' ? { kind: 'renewed', ttlMs: ttlsMs[0]! } : { kind: 'renewedEach', ttlsMs }
  }
}
