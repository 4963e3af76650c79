import type { FrontEnd } from '../front-end.js'
import type { StateReads } from '../state-reads.js'
import type { Watches } from '../watches.js'
import { AdapterSessions } from './adapter-sessions.js'
import { KeyReads } from './key-reads.js'
import { Leases } from './leases.js'
import { Swaps } from './swaps.js'

/** The handlers of the calls of adapters, by name. `randomKey` gives secrets from 1 to 2^53 - 1. */
export function keyCalls(frontEnd: FrontEnd, reads: StateReads, watches: Watches, randomKey: () => number) {
  const sessions = new AdapterSessions(frontEnd, randomKey)
  return {
    ...new KeyReads(frontEnd, reads, watches),
    ...new Swaps(frontEnd, reads, sessions),
    ...new Leases(frontEnd, reads, sessions, randomKey),
  }
}
