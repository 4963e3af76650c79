import { type CallPurpose, OPERATIONS } from '../../protocol/operations.js'
import { RequestReader } from '../../protocol/request-reader.js'

export interface RequestNumbers {
  readonly slot: number
  readonly seq: number
}

export interface FrameSink {
  /** True if new work, such as an acquire, must be refused now. */
  readonly refusesTakes: boolean
  /**
   * True until the core has answered the stream's hello. Meanwhile, renewals are not split off, because the
   * core must see that they came with the hello.
   */
  readonly awaitsWelcome: boolean
  /**
   * `piece` is itself a valid frame. Only renewals are sent as 'keeps' (high priority), so a stream's other
   * requests stay in order.
   */
  forward(purpose: CallPurpose, piece: Uint8Array, requests: number): void
}

/** The core handles a piece of this size in well under a millisecond. */
const PIECE = { requestsMax: 64, bytesMax: 8 * 1024 } as const
/**
 * A frame may have 400,000 requests, so only this many are split off or refused. The rest are forwarded in
 * order.
 */
const PER_FRAME = { renewalsMax: 8, refusalsMax: 1_024 } as const

/** The protobuf tags of `AttachRequest.requests`, `NumberedRequest.slot` and `NumberedRequest.seq`. */
const TAG = { requests: (2 << 3) | 2, slot: 1 << 3, seq: 2 << 3 } as const
/** The key is the protobuf tag, including the wire type, because the core skips a field of the wrong type. */
const OPERATION_BY_TAG = new Map(Object.values(OPERATIONS).map((row) => [(row.field << 3) | 2, row]))
const FIELDS_MAX = 8

/** Forwards the frame in pieces. Returns the requests that it left out, which the caller must refuse. */
export function splitFrame(frame: Uint8Array, sink: FrameSink): RequestNumbers[] {
  const reader = new RequestReader(frame)
  const refused: RequestNumbers[] = []
  let [from, count, renewals] = [0, 0, 0]
  const cut = (at: number): void => {
    if (at > from) sink.forward('takes', frame.subarray(from, at), Math.max(1, count))
    from = reader.pos
    count = 0
  }
  if (frame.length === 0) sink.forward('takes', frame, 1)
  try {
    while (reader.pos < reader.len) {
      const start = reader.pos
      const request = requestIn(reader, sink.refusesTakes && refused.length < PER_FRAME.refusalsMax)
      if (request === 'renewal' && !sink.awaitsWelcome && renewals++ < PER_FRAME.renewalsMax) {
        cut(start)
        sink.forward('keeps', frame.subarray(start, reader.pos), 1)
      } else if (typeof request === 'object') {
        cut(start)
        refused.push(request)
      } else if (++count >= PIECE.requestsMax || reader.pos - from >= PIECE.bytesMax) cut(reader.pos)
    }
  } catch {
    // Forward the malformed rest. The core fails at the same field, and ends the stream.
  }
  cut(frame.length)
  return refused
}

/** Reads one field of a frame. With `refusesTakes`, it returns the slot and seq of a request for new work. */
function requestIn(reader: RequestReader, refusesTakes: boolean): RequestNumbers | 'renewal' | undefined {
  const outer = reader.uint32()
  if (outer !== TAG.requests) return void reader.skipField(outer & 7)
  const end = reader.uint32() + reader.pos
  let [slot, seq, operationTag] = [0, 0, 0]
  for (let fields = 0; reader.pos < end && fields < FIELDS_MAX; fields++) {
    const tag = reader.uint32()
    if (tag === TAG.slot) slot = reader.uint32()
    else if (tag === TAG.seq) seq = refusesTakes ? Number(reader.uint64()) : reader.uint32()
    else {
      operationTag = tag
      reader.skipField(tag & 7)
    }
  }
  const isRead = reader.pos === end
  reader.pos = Math.min(end, reader.len)
  if (!isRead) return undefined
  const operation = OPERATION_BY_TAG.get(operationTag)
  if (operation === OPERATIONS.keepAlive) return 'renewal'
  return refusesTakes && operation?.purpose !== 'keeps' && Number.isSafeInteger(seq)
    ? { slot, seq }
    : undefined
}
