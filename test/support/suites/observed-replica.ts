import type { ReplicaHandlers } from '../../../src/replica/handlers.js'
import type { Replica } from '../../../src/replica/replica.js'

/** Puts an observer between a replica and its node; `wrap` decides who is notified first. To be called before the start. */
export function observeReplica(replica: Replica, wrap: (ofNode: ReplicaHandlers) => ReplicaHandlers): void {
  const start = replica.start.bind(replica)
  replica.start = (handlers) => start(wrap(handlers))
}
