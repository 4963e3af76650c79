import assert from 'node:assert/strict'
import {
  AttachRequest,
  AttachResponse,
  type NumberedRequest,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import type { RefusalError } from '../../../src/protocol/refusal.js'
import { ANONYMOUS } from '../../../src/service/access/client-identity.js'
import { Charge } from '../../../src/service/link/charge.js'
import type { AttachedStream } from '../../../src/service/stream/attached-stream.js'
import type { HandDrivenNode } from '../replica/hand-driven.js'
import { helloOf, newKey } from './raw-stream.js'

/** A stream of a client that takes a frame only when the test says so. It takes the welcome of a new session. */
export async function streamByHand(
  node: HandDrivenNode,
  welcomeMs = 100,
  session = { id: 0, key: newKey() },
  connection = {},
) {
  const sent: AttachResponse[] = []
  const state: {
    /** The frames whose credit the stream has not returned. */
    held: number
    ending?: RefusalError | undefined
    taken: () => void
  } = {
    held: 0,
    taken: () => assert.fail('nothing was sent'),
  }
  const stream: AttachedStream = node.servedClients.attach({
    connection,
    principal: ANONYMOUS,
    send: (frame, onWritten) => {
      sent.push(AttachResponse.decode(frame))
      state.taken = onWritten
    },
    end: (refusal) => {
      state.ending = refusal
    },
  })
  const send = (frame: AttachRequest): void => deliver(stream, frame, state)
  const take = async (): Promise<void> => {
    state.taken()
    await node.clock.pass(1)
  }
  send(helloOf(session))
  await node.clock.pass(welcomeMs)
  if (session.id === 0) await take()
  const answers = (): number => sent.reduce((sum, frame) => sum + frame.replies.length, 0)
  return { stream, sent, state, send, take, answers }
}

export function frameOf(requests: NumberedRequest[]): AttachRequest {
  return { hello: undefined, requests }
}

/** Passes a frame on as the link does. */
export function deliver(stream: AttachedStream, frame: AttachRequest, state = { held: 0 }): void {
  state.held++
  const charge = new Charge(() => state.held--)
  stream.receive(AttachRequest.encode(frame).finish(), charge)
  charge.release()
}
