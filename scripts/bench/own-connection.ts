import { connectWith, processPorts } from '../../src/client/connect.js'
import type { Keeper } from '../../src/client/index.js'
import { Channels } from '../../src/client/session/channels.js'
import { GrpcConnector } from '../../src/client/session/grpc-connector.js'

/** Like `connect`, but the keeper shares no TCP connection with others, as if it had a process of its own. */
export function connectAlone(addresses: string, ttlMs: number): Promise<Keeper> {
  const connector = new GrpcConnector(undefined, undefined, new Channels())
  return connectWith({ ...processPorts({}), connector }, addresses, { ttlMs, label: 'bench' })
}
