import type { StateReads } from '../requests/state-reads.js'
import type { ServedClients } from '../served-clients.js'
import type { Watches } from '../watch/watches.js'
import { AdapterSessions } from './adapter-sessions.js'
import { KeyReads } from './key-reads.js'
import { Leases } from './leases.js'
import { Swaps } from './swaps.js'

/**
 * Returns the handlers of the calls that the Redis and etcd adapters make. `randomKey` returns secret
 * integers from 1 to 2^53 - 1.
 */
export function keyCalls(
  servedClients: ServedClients,
  reads: StateReads,
  watches: Watches,
  randomKey: () => number,
) {
  const sessions = new AdapterSessions(servedClients, randomKey)
  return {
    ...new KeyReads(servedClients, reads, watches),
    ...new Swaps(servedClients, reads, sessions),
    ...new Leases(servedClients, reads, sessions, randomKey),
  }
}
