/** What is recorded of a connection of the native protocol. It uses no code of the product for the framing. */
import * as wire from '../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { contractMethod } from '../../src/protocol/methods.js'

/** The client sends these bytes, and the node replies with those. Both are Latin-1 strings. */
export interface Exchange {
  sent: string
  received: string
}

const PREFACE_BYTES = 16
const HEADER_BYTES = 9
const [OPEN, MESSAGE, END] = [1, 2, 3]
/** These depend on the clock, on the addresses or on the build, or are meant for people. */
const VARYING = /^(topology|message|.*(Ms|MsMax|At|Index))$/

function framesOf(text: string): { type: number; call: number; payload: Buffer }[] {
  const bytes = Buffer.from(text, 'latin1')
  const frames = []
  for (let at = PREFACE_BYTES; at + HEADER_BYTES <= bytes.length;) {
    const end = at + HEADER_BYTES + bytes.readUInt32BE(at)
    if (end > bytes.length) break
    frames.push({
      type: bytes[at + 4]!,
      call: bytes.readUInt32BE(at + 5),
      payload: bytes.subarray(at + HEADER_BYTES, end),
    })
    at = end
  }
  return frames
}

/** What the node has said since the start of the connection, sorted, because it may group and interleave it in any way. */
export function statementsOf({ sent, received }: Exchange): string[] {
  const opened = framesOf(sent).filter(({ type }) => type === OPEN)
  const methods = new Map(opened.map(({ call, payload }) => [call, wire.CallStart.decode(payload).method]))
  const statements = framesOf(received).flatMap(({ type, call, payload }) =>
    partsOf(type, methods.get(call)!, payload).map((part) =>
      JSON.stringify([call, type, part], (key, value) => (VARYING.test(key) ? undefined : value)),
    ),
  )
  return [
    ...(received.length < PREFACE_BYTES ? [] : [received.slice(0, PREFACE_BYTES)]),
    ...statements.sort(),
  ]
}

function partsOf(type: number, method: string, payload: Buffer): unknown[] {
  if (type === END) return [wire.Refusal.decode(payload)]
  if (type !== MESSAGE) return [payload]
  if (method !== 'Attach')
    return [wire.LockkeeperService[contractMethod(method)!].responseDeserialize(payload)]
  const { welcome, replies, notices, sessionEnded } = wire.AttachResponse.decode(payload)
  return [welcome, ...replies, ...notices, sessionEnded].filter((part) => part !== undefined)
}
