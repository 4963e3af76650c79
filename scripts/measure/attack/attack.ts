import type { LockClient } from '../../cluster/protocols/lock-client.js'
import type { AttackProtocol } from '../../cluster/protocols/protocols.js'
import type { Attacker } from './attacker.js'

/** One way in which a client that speaks its protocol correctly is greedy, buggy or slow. */
export interface Attack<Client extends LockClient = LockClient> {
  /** What the clients of each protocol do. */
  readonly summary: string
  /** They all attack at the same time. */
  readonly protocols: readonly AttackProtocol<Client>[]
  /** What `Attacker.done` counts, and the count that proves that the node was put under this load. */
  readonly work: readonly [countMin: number, unit: string]
  /** If it needs longer than the others. */
  readonly lastsMs?: number
  /** It may return early: its connections stay open until the attack is over. */
  run(attacker: Attacker<Client>): Promise<unknown>
}
