import { connectWith, processPorts } from '../../../src/client/connect.js'
import { Connections } from '../../../src/client/connection/connections.js'
import { createConnector } from '../../../src/client/connection/connector.js'
import type { Keeper } from '../../../src/client/index.js'

/** Like `connect`, but the keeper shares no TCP connection with others, as if it had a process of its own. */
export function connectAlone(addresses: string, ttlMs: number): Promise<Keeper> {
  const connector = createConnector(undefined, undefined, undefined, new Connections())
  return connectWith({ ...processPorts({}), connector }, addresses, { ttlMs, label: 'bench' })
}
