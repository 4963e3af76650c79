import { NODE_LIMITS } from '../../protocol/node-limits.js'
import type { ClientConnection } from '../admission/client-connection.js'
import type { CallRelay } from '../admission/relay.js'

export interface AdmittedStream {
  onRequest(): void
  leave(): void
}

const streamCounts = new WeakMap<ClientConnection, number>()
/**
 * The functions that evict the renewal streams admitted beyond the call limits, least recently used first.
 */
const spareStreams = new WeakMap<CallRelay, Set<() => void>>()

/**
 * Admits a stream, or returns undefined. Even an idle stream uses memory, so it counts towards the call
 * limits. A renewal stream may exceed them, but a newer one may then `evict` it.
 */
export function admitStream(
  connection: ClientConnection,
  isForRenewals: boolean,
  evict: () => void,
): AdmittedStream | undefined {
  const { relay, callCount } = connection
  const { grpcCallsMax, spareCalls } = NODE_LIMITS
  const streams = streamCounts.get(connection) ?? 0
  const hasRoom = relay.refusalOf('takes', Math.max(streams, callCount), grpcCallsMax, true) === undefined
  if (!hasRoom && (!isForRenewals || streams >= grpcCallsMax + spareCalls)) return undefined
  const spares = spareStreams.get(relay) ?? new Set()
  spareStreams.set(relay, spares)
  streamCounts.set(connection, streams + 1)
  if (hasRoom) relay.calls++
  else spares.add(evict)
  if (spares.size > Math.ceil(relay.callsMax * NODE_LIMITS.spareStreamsPart)) {
    const [idlest] = spares
    spares.delete(idlest!)
    idlest!()
  }
  return {
    onRequest: () => {
      if (spares.delete(evict)) spares.add(evict)
    },
    leave: () => {
      streamCounts.set(connection, streamCounts.get(connection)! - 1)
      if (hasRoom) relay.calls--
      else spares.delete(evict)
    },
  }
}
