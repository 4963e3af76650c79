import { RefusedError } from '../../../src/client/errors.js'
import type { Connector, Link, Problem } from '../../../src/client/ports.js'
import {
  type AttachResponse,
  type ClaimNotice,
  NoticeKind,
  type NumberedReply,
  type NumberedRequest,
  RefusalCode,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { Operation } from '../../../src/protocol/operations.js'
import type { ClientNetwork } from '../../../src/testing/simulated/client-network.js'
import type { Process } from '../../../src/testing/simulated/process.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import { operation } from '../../unit/service/plain.js'
import type { History } from './history.js'

export type WireResult = NonNullable<NumberedReply['result']>

export interface WireSessionParts {
  readonly process: Process
  readonly random: Random
  readonly network: ClientNetwork
  /** The addresses of the current nodes. */
  readonly addresses: () => readonly string[]
  readonly ttlMs: number
  readonly history: History
  /** A notice to a holder has arrived. */
  readonly onNotice: (notice: ClaimNotice) => void
}

/** The session has ended; the participant opens another one. */
export class SessionOver extends Error {}

interface OpenRequest {
  readonly slot: number
  readonly seq: number
  operation: Operation
  readonly resolve: (result: WireResult) => void
  readonly reject: (error: Error) => void
}

interface OpenLink {
  readonly link: Link
  isWelcome: boolean
  heardMs: number
}

const CANCEL = operation('cancel')
const SILENCE_MS_MAX = 1_000
const LOOK_EVERY_MS = 200
const PAUSE_MS_MAX = 200
/** How often a request goes to a second node as well, or again to the same. */
const DOUBLED = 0.3
/** The reply says nothing about the request itself. */
const PASSING: ReadonlySet<RefusalCode> = new Set([
  RefusalCode.NO_LEADER,
  RefusalCode.STOPPING,
  RefusalCode.BUSY,
])
const ENDED: ReadonlySet<RefusalCode> = new Set([RefusalCode.SESSION_EXPIRED, RefusalCode.SESSION_UNKNOWN])

/**
 * One session of a program that uses the wire contract directly: Attach streams to one node or two at a time. Each
 * request is sent with its numbers on either or both until there is a reply. All replies to the same numbers must agree (P5).
 */
export class WireSession {
  id = 0
  readonly #parts: WireSessionParts
  readonly #key: number
  readonly #connector: Connector
  readonly #attached: OpenLink[] = []
  readonly #pending = new Set<OpenRequest>()
  readonly #postponed = new Set<OpenRequest>()
  /** By slot; slot 0 is for renewals. */
  readonly #seqs: number[] = [0]
  readonly #free: number[] = []
  readonly #answers = new Map<string, WireResult>()
  /** Tokens of claims whose loss was reported. */
  readonly losses = new Set<number>()
  #isOver = false
  #onOpened: () => void = () => undefined

  constructor(parts: WireSessionParts) {
    this.#parts = parts
    this.#key = parts.random.integer(1, Number.MAX_SAFE_INTEGER - 1)
    this.#connector = parts.network.connector(parts.process)
  }

  get isOver(): boolean {
    return this.#isOver
  }

  /** Resolves with the first welcome. */
  open(): Promise<void> {
    this.#attach()
    this.#look()
    this.#renew()
    return new Promise((resolve) => {
      this.#onOpened = resolve
    })
  }

  /** Resolves with the reply. Rejects with `SessionOver`. `onSent` gets a function that cancels the request. */
  ask(operation: Operation, onSent: (cancel: () => void) => void = () => undefined): Promise<WireResult> {
    return new Promise((resolve, reject) => {
      if (this.#isOver) return reject(new SessionOver())
      const slot = this.#free.pop() ?? this.#seqs.push(0) - 1
      const seq = ++this.#seqs[slot]!
      const pending = { slot, seq, operation, resolve, reject }
      this.#pending.add(pending)
      this.#send(pending)
      onSent(() => {
        if (!this.#pending.has(pending)) return
        pending.operation = CANCEL
        this.#send(pending)
      })
    })
  }

  /** Sends nothing more to any node. */
  abandon(): void {
    this.#isOver = true
    this.#connector.close()
    for (const { reject } of this.#pending) reject(new SessionOver())
    this.#pending.clear()
  }

  #attach(): void {
    if (this.#isOver) return
    const { process, random, addresses, ttlMs } = this.#parts
    const link = this.#connector.attach(random.pick(addresses()), {
      onFrame: (frame) => this.#receive(attached, frame),
      onClosed: (problem) => this.#closed(attached, problem),
    })
    const attached: OpenLink = { link, isWelcome: false, heardMs: process.clock.nowMs() }
    this.#attached.push(attached)
    const session = { id: this.id, key: this.#key }
    const hello = { session, ttlMs, label: process.name, clusterId: '' }
    link.send({ hello, requests: [] })
  }

  #closed(attached: OpenLink, problem: Problem): void {
    this.#drop(attached)
    if (!(problem instanceof RefusedError)) return
    if (problem.code === 'SESSION_EXPIRED') this.abandon()
    else if (!PASSING.has(RefusalCode[problem.code as keyof typeof RefusalCode]))
      this.#parts.history.broken('a stream was refused', { problem })
  }

  #drop(attached: OpenLink): void {
    const place = this.#attached.indexOf(attached)
    if (place >= 0) this.#attached.splice(place, 1)
  }

  /** Leaves nodes that do not reply for another one, sometimes for two at a time. */
  #look(): void {
    if (this.#isOver) return
    const { process, random } = this.#parts
    for (const attached of [...this.#attached]) {
      if (process.clock.nowMs() - attached.heardMs < SILENCE_MS_MAX) continue
      attached.link.close()
      this.#drop(attached)
    }
    if (this.#attached.length === 0 || (this.#attached.length === 1 && this.id > 0 && random.chance(0.1)))
      this.#attach()
    process.clock.after(random.between(0, 2 * LOOK_EVERY_MS), () => this.#look())
  }

  #renew(): void {
    if (this.#isOver) return
    const { process, ttlMs } = this.#parts
    const request: NumberedRequest = {
      slot: 0,
      seq: ++this.#seqs[0]!,
      operation: operation('keepAlive'),
    }
    for (const { link, isWelcome } of this.#attached)
      if (isWelcome) link.send({ hello: undefined, requests: [request] })
    process.clock.after(Math.min(ttlMs / 4, SILENCE_MS_MAX / 3), () => this.#renew())
  }

  #send(pending: OpenRequest): void {
    const { slot, seq, operation } = pending
    const frame = { hello: undefined, requests: [{ slot, seq, operation }] }
    const welcome = this.#attached.filter(({ isWelcome }) => isWelcome)
    const { random } = this.#parts
    for (const [k, { link }] of welcome.entries()) if (k === 0 || random.chance(DOUBLED)) link.send(frame)
    if (welcome.length === 1 && random.chance(DOUBLED / 2)) welcome[0]!.link.send(frame)
  }

  #receive(attached: OpenLink, { welcome, replies: answers, sessionEnded, notices }: AttachResponse): void {
    // A node that only sends temporary refusals is left like one that does not reply.
    const isRefusal = answers.length > 0 && answers.every(({ result }) => isPassing(result!))
    if (!isRefusal) attached.heardMs = this.#parts.process.clock.nowMs()
    if (welcome !== undefined) {
      this.id = welcome.session!.id
      attached.isWelcome = true
      for (const pending of this.#pending) this.#send(pending)
      this.#onOpened()
    }
    for (const { slot, seq, result } of answers)
      if (slot > 0 && !this.#isOver) this.#answered(slot, seq, result!)
    for (const notice of notices) {
      if (notice.kind === NoticeKind.LOST) this.losses.add(notice.token)
      this.#parts.onNotice(notice)
    }
    if (sessionEnded !== undefined) this.abandon()
  }

  #answered(slot: number, seq: number, result: WireResult): void {
    const { process, random, history } = this.#parts
    if (result.$case === 'refusal' && ENDED.has(result.value.code)) return this.abandon()
    const pending = [...this.#pending].find((it) => it.slot === slot && it.seq === seq)
    if (isPassing(result)) {
      // One repetition at a time: each may be doubled, and the copies would multiply for as long as they are refused.
      if (pending === undefined || this.#postponed.has(pending)) return
      this.#postponed.add(pending)
      process.clock.after(random.between(0, PAUSE_MS_MAX), () => {
        this.#postponed.delete(pending)
        if (this.#pending.has(pending)) this.#send(pending)
      })
      return
    }
    if (pending?.operation.$case === 'cancel' && result.$case !== 'cancel') return
    const key = `${slot}/${seq}`
    const known = this.#answers.get(key)
    if (known !== undefined) {
      if (!areOne(known, result))
        history.broken('P5 exactly once: one request, two replies', { session: this.id, key, known, result })
      return
    }
    if (pending === undefined) return
    this.#answers.set(key, result)
    this.#pending.delete(pending)
    this.#free.push(slot)
    history.note(process.name, `${key} ${pending.operation.$case}: ${JSON.stringify(result)}`)
    pending.resolve(result)
  }
}

function isPassing(result: WireResult): boolean {
  return result.$case === 'refusal' && PASSING.has(result.value.code)
}

const STALE: ReadonlySet<RefusalCode> = new Set([RefusalCode.STALE_REQUEST, RefusalCode.CANCELLED])

/** A stored result is looked up each time, and may have expired; for a late copy, the slot may have a newer request. */
function areOne(first: WireResult, second: WireResult): boolean {
  if (first.$case === 'cancel' || (second.$case === 'refusal' && STALE.has(second.value.code))) return true
  if (isStored(first)) return isStored(second) || second.$case === 'refusal'
  // Another node replied first to the second of two copies.
  if (isStored(second) && first.$case === 'refusal') return STALE.has(first.value.code)
  return JSON.stringify(first) === JSON.stringify(second)
}

function isStored(result: WireResult): boolean {
  return result.$case === 'acquire' && result.value.storedResult !== undefined
}
