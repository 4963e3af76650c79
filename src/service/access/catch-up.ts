import { isNodeSelector } from '../../machine/commands/policy.js'
import type { LinkedMethod } from '../../protocol/link.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { ServiceContext } from '../service-context.js'
import type { ClientIdentity } from './client-identity.js'

const RETRY_MS = 50
/** How long a call waits for this node to catch up. It is long enough for an election. */
const WAIT_MS = 1_500

/**
 * Operators need these methods to repair a cluster that has no leader, and new nodes need them to find the
 * cluster.
 */
const FOR_REPAIRS: ReadonlySet<LinkedMethod> = new Set([
  'getStatus',
  'metrics',
  'listMembers',
  'getDiagnostics',
  'setLogLevel',
] as const)

export const NOT_CAUGHT_UP = new RefusalError(
  'NO_LEADER',
  "this node has not caught up since its start, so it can't check the access policy and the revocations; use another node, or the role admin for its status",
)

export const EMPTY_NODE = new RefusalError(
  'NO_LEADER',
  'this node has an empty data directory, and waits; use another node, or see "lockkeeper status" for what to do',
)

/**
 * Holds calls back after a start, until the node's first linearizable read succeeds. Before that, the node
 * may have missed revocations and changes of the access policy.
 */
export class CatchUp {
  readonly #context: Pick<ServiceContext, 'replica' | 'clock'>
  readonly #waiters = new Set<() => void>()
  #state: 'behind' | 'asking' | 'done' = 'behind'
  #isStopped = false

  constructor(context: Pick<ServiceContext, 'replica' | 'clock'>) {
    this.#context = context
  }

  onStatus(): void {
    const { replica, clock } = this.#context
    if (this.#isStopped || this.#state !== 'behind' || replica.status.leader === 0) return
    this.#state = 'asking'
    replica.confirmRead((isConfirmed) => {
      this.#state = isConfirmed ? 'done' : 'behind'
      if (isConfirmed) for (const waiter of this.#waiters) waiter()
      else clock.after(RETRY_MS, () => this.onStatus())
    })
  }

  /**
   * True if the call must wait until this node has caught up. A client without a name has no credential to
   * check, and an Attach stream waits for its hello to pass through the log anyway.
   */
  holdsBack(method: LinkedMethod, client: ClientIdentity): boolean {
    if (this.#state === 'done' || client.name === '' || method === 'attach') return false
    const { rules } = this.#context.replica.machine.access
    const repairs =
      client.selectors?.some(isNodeSelector) ||
      rules.decide(client, 'members', '').isAllowed ||
      rules.decide(client, 'admin', '').isAllowed
    return !(repairs && FOR_REPAIRS.has(method))
  }

  /** Resolves when the node has caught up, or else early enough to refuse the call before its deadline. */
  wait(remainingMs: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel()
        this.#waiters.delete(end)
        resolve()
      }
      const timer = this.#context.clock.after(Math.min(WAIT_MS, remainingMs / 2), end)
      this.#waiters.add(end)
    })
  }

  stop(): void {
    this.#isStopped = true
  }
}
