import { isNodeSelector } from '../../machine/commands/policy.js'
import type { LinkedMethod } from '../../protocol/link.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { ServiceContext } from '../service-context.js'
import type { ClientIdentity } from './client-identity.js'

const RETRY_MS = 50
/** A call waits this long for the node, which covers an election. */
const WAIT_MS = 1_500

/** Operators need these to repair a cluster that has no leader, and new nodes to find it. */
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

/** A node that starts may have missed changes of the access policy, and revocations. It has them after its first confirmed read. */
export class CatchUp {
  readonly #context: Pick<ServiceContext, 'replica' | 'clock'>
  readonly #waiters = new Set<() => void>()
  #state: 'behind' | 'asking' | 'done' = 'behind'
  #isStopped = false

  constructor(context: Pick<ServiceContext, 'replica' | 'clock'>) {
    this.#context = context
  }

  /** To be called whenever the node may have got a leader. */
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

  /** A client without a name has no credential to check. A stream is served only after its hello has passed through the log. */
  holdsBack(method: LinkedMethod, client: ClientIdentity): boolean {
    if (this.#state === 'done' || client.name === '' || method === 'attach') return false
    const { rules } = this.#context.replica.machine.access
    const repairs =
      client.selectors?.some(isNodeSelector) ||
      rules.decide(client, 'members', '').isAllowed ||
      rules.decide(client, 'admin', '').isAllowed
    return !(repairs && FOR_REPAIRS.has(method))
  }

  /** Resolves when the node has caught up, or in time to refuse a call whose client waits this long. */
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
