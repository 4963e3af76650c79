import { type CallPurpose, OPERATIONS } from '../../protocol/operations.js'
import { RequestReader } from '../../protocol/request-reader.js'

export interface RequestNumbers {
  readonly slot: number
  readonly seq: number
}

export interface FrameSink {
  /** Whether a request that takes is to be refused now. */
  readonly refusesTakes: boolean
  /** Until the welcome, no renewal is split off: the core must see that it has come in one frame with the hello. */
  readonly awaitsWelcome: boolean
  /** `piece` is a valid frame itself. Only renewals use the reserve: all other requests of a stream keep their order. */
  forward(purpose: CallPurpose, piece: Uint8Array, requests: number): void
}

/** The core handles a piece in one step, well within a millisecond. */
const PIECE = { requestsMax: 64, bytesMax: 8 * 1024 } as const
/** A frame may have 400,000 requests. Beyond these numbers, they are forwarded in their order. */
const PER_FRAME = { renewalsMax: 8, refusalsMax: 1_024 } as const

/** The tags of `AttachRequest.requests`, and of the slot and the seq of a `NumberedRequest`. */
const TAG = { requests: (2 << 3) | 2, slot: 1 << 3, seq: 2 << 3 } as const
/** By their tags: the core skips a field with another wire type. */
const OPERATION_BY_TAG = new Map(Object.values(OPERATIONS).map((row) => [(row.field << 3) | 2, row]))
const FIELDS_MAX = 8

/** Forwards the frame in pieces, and returns the requests that are left out because they are to be refused. */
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
    // The core fails at the same field, and ends the stream after the requests before it.
  }
  cut(frame.length)
  return refused
}

/** Reads one field of a frame. With `refusesTakes`, it returns the numbers of a request that takes. */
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
