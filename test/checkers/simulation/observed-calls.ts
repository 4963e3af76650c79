import {
  AttachRequest,
  AttachResponse,
  KeepAliveSessionsRequest,
  KeepAliveSessionsResponse,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { type AnyMethod, METHODS } from '../../../src/protocol/methods.js'
import type { ClientIdentity } from '../../../src/service/access/client-identity.js'
import type { CallObserver } from '../../../src/testing/simulated/simulated-connection.js'
import type { SimulatedWorld } from '../../../src/testing/simulated/world.js'
import type { AccessChecks } from './access-checks.js'
import type { ClientChecks } from './client-checks.js'

/** Decodes the messages of clients for the checks. */
export function observeCalls(world: SimulatedWorld, checks: ClientChecks, access: AccessChecks) {
  return (identity: ClientIdentity, method: string): CallObserver => {
    if (method === 'attach') return observeStream(checks)
    if (method === 'keepAliveSessions') return observeBatch(checks, world.nowMs)
    const { requestDeserialize, responseDeserialize } = METHODS[method as AnyMethod]
    let onAnswer: (answer: unknown) => void
    return {
      onRequest: (bytes) => {
        onAnswer = access.called(identity, method, requestDeserialize(Buffer.from(bytes)))
      },
      onResponse: (bytes) => onAnswer(responseDeserialize(bytes)),
      onEnd: (problem) => problem && onAnswer(problem),
    }
  }
}

function observeStream(checks: ClientChecks): CallObserver {
  const stream = {}
  return {
    onRequest: (bytes) => checks.sent(stream, AttachRequest.decode(bytes)),
    onResponse: (bytes) => checks.received(stream, AttachResponse.decode(bytes)),
    onEnd: () => undefined,
  }
}

function observeBatch(checks: ClientChecks, sentMs: number): CallObserver {
  let request: KeepAliveSessionsRequest
  return {
    onRequest: (bytes) => {
      request = KeepAliveSessionsRequest.decode(bytes)
    },
    onResponse: (bytes) => {
      const { ttlMs } = KeepAliveSessionsResponse.decode(bytes)
      for (const [k, { id }] of request.sessions.entries())
        if (ttlMs[k]! > 0) checks.renewedInBatch(id, sentMs)
    },
    onEnd: () => undefined,
  }
}
