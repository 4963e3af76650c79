import { Fifo } from '../../collections/fifo.js'
import { LinearHashMap } from '../../collections/linear-hash-map.js'
import {
  AttachResponse,
  type ClaimNotice,
  type NumberedReply,
  SessionEndReason,
  type Topology,
  type Welcome,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { type OperationResult, operationTraitsOf } from '../../protocol/operations.js'
import type { StreamBuffer } from '../admission/buffered-bytes.js'

/** A frame is full at this size, which takes a fraction of a millisecond to encode. */
const FRAME_BYTES = 128 * 1024
/** What a reply or a notice takes in memory, in addition to its texts. */
const REST_BYTES = 128
const EMPTY: AttachResponse = {
  welcome: undefined,
  replies: [],
  topology: undefined,
  sessionEnded: undefined,
  notices: [],
}

/**
 * The unsent notices, with only the newest of each kind and token. A Map is avoided, because the Maps of many
 * streams could all resize at once and block the event loop.
 */
interface UnsentNotices {
  readonly keys: Fifo<string>
  readonly byKey: LinearHashMap<ClaimNotice>
}

/**
 * What is still to be sent to one client. A frame is encoded only after the previous one has been written.
 * That saves memory, because unencoded replies share most of their strings with the machine.
 *
 * Replies come before notices, so a grant is sent before the notice of its loss.
 */
export class Outgoing {
  readonly #buffer: StreamBuffer
  #replies = new Fifo<NumberedReply>()
  readonly #hashSeed: number
  /** Undefined while there are no notices, as on most streams. */
  #notices: UnsentNotices | undefined
  #welcome: Welcome | undefined
  #topology: Uint8Array | undefined

  constructor(buffer: StreamBuffer, hashSeed: number) {
    this.#buffer = buffer
    this.#hashSeed = hashSeed
  }

  get isEmpty(): boolean {
    const { first } = this.#replies
    const isIdle = this.#welcome === undefined && this.#topology === undefined
    return first === undefined && isIdle && this.#notices === undefined
  }

  /** The welcome is sent before everything else. */
  welcome(welcome: Welcome): void {
    this.#welcome = welcome
  }

  reply(reply: NumberedReply): void {
    this.#replies.push(reply)
    this.#buffer.bytes += bytesOf(reply.result)
  }

  notice(notice: ClaimNotice): void {
    const key = `${notice.kind} ${notice.token}`
    this.#notices ??= { keys: new Fifo(), byKey: new LinearHashMap(this.#hashSeed) }
    const { keys, byKey } = this.#notices
    const before = byKey.get(key)
    byKey.set(key, notice)
    if (before === undefined) keys.push(key)
    this.#buffer.bytes += bytesOfNotice(notice) - (before === undefined ? 0 : bytesOfNotice(before))
  }

  /** Takes a frame from `topologyFrame`, which replaces any unsent one. */
  topology(frame: Uint8Array): void {
    this.#topology = frame
  }

  nextFrame(): Uint8Array | undefined {
    if (this.isEmpty) return undefined
    const welcome = this.#welcome
    this.#welcome = undefined
    if (welcome !== undefined) return AttachResponse.encode({ ...EMPTY, welcome }).finish()
    const bytesBefore = this.#buffer.bytes
    const isFull = (): boolean => bytesBefore - this.#buffer.bytes > FRAME_BYTES
    const replies = this.#takeReplies(isFull)
    const notices = this.#takeNotices(isFull)
    const frame = AttachResponse.encode({ ...EMPTY, replies, notices }).finish()
    const topology = this.#topology
    if (topology === undefined || isFull()) return frame
    this.#topology = undefined
    // Protobuf merges concatenated messages into one.
    return frame.length === 0 ? topology : Buffer.concat([frame, topology])
  }

  clear(): void {
    this.#replies = new Fifo()
    this.#notices = undefined
    this.#topology = undefined
    this.#buffer.bytes = 0
  }

  #takeReplies(isFull: () => boolean): NumberedReply[] {
    const replies: NumberedReply[] = []
    while (!isFull()) {
      const reply = this.#replies.shift()
      if (reply === undefined) break
      this.#buffer.bytes -= bytesOf(reply.result)
      replies.push(reply)
    }
    return replies
  }

  #takeNotices(isFull: () => boolean): ClaimNotice[] {
    const notices: ClaimNotice[] = []
    while (this.#notices !== undefined && !isFull()) {
      const { keys, byKey } = this.#notices
      const key = keys.shift()!
      const notice = byKey.get(key)!
      byKey.delete(key)
      if (byKey.size === 0) this.#notices = undefined
      this.#buffer.bytes -= bytesOfNotice(notice)
      notices.push(notice)
    }
    return notices
  }
}

/** The returned frame is shared by all streams of a node. */
export function topologyFrame(topology: Topology): Uint8Array {
  return AttachResponse.encode({ ...EMPTY, topology }).finish()
}

export function sessionEndedFrame(reason: 'expired' | 'closed'): Uint8Array {
  const sessionEnded = { reason: reason === 'expired' ? SessionEndReason.EXPIRED : SessionEndReason.CLOSED }
  return AttachResponse.encode({ ...EMPTY, sessionEnded }).finish()
}

function bytesOf(result: OperationResult | undefined): number {
  if (result === undefined) return REST_BYTES
  if (result.$case === 'refusal') return REST_BYTES + result.value.message.length
  return REST_BYTES + operationTraitsOf(result).responseBytes(result.value)
}

function bytesOfNotice({ note }: ClaimNotice): number {
  return REST_BYTES + note.length
}
