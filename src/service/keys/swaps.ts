import type { KeyStep, Refused, Swap } from '../../machine/commands/command.js'
import { validateCommand } from '../../machine/commands/validate.js'
import { checkKeyTtls } from '../../machine/commands/validate-swap.js'
import { denialOfSteps } from '../../machine/keys/key-permissions.js'
import { createsKey, SEEN } from '../../machine/keys/steps.js'
import {
  KEY_CALLS,
  PRESENT,
  type SwappedKey,
  type SwapRequest,
  type SwapResponse,
} from '../../protocol/key-calls.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { Caller } from '../access/caller.js'
import type { EndAudit } from '../audit-log/audit.js'
import type { StateReads } from '../requests/state-reads.js'
import type { ServedClients } from '../served-clients.js'
import { type AdapterSessions, beforeProposing } from './adapter-sessions.js'
import { snapshotOf, toStep } from './key-messages.js'

const NOTHING = Buffer.alloc(0)
const ANY_NUMBERS = { session: 1, key: 1, slot: 0, seq: 1 } as const
const encoded = KEY_CALLS.swap.responseSerialize
const NOT_TRIED: SwapResponse = { outcome: 'changed', revision: 0, keys: [] }

/**
 * Handles the call `swap`. A swap that would fail is answered by a linearizable read, so clients that poll
 * write nothing to the log.
 */
export class Swaps {
  readonly #servedClients: ServedClients
  readonly #reads: StateReads
  readonly #sessions: AdapterSessions

  constructor(servedClients: ServedClients, reads: StateReads, sessions: AdapterSessions) {
    this.#servedClients = servedClients
    this.#reads = reads
    this.#sessions = sessions
  }

  readonly swap = async (request: SwapRequest, caller: Caller): Promise<Buffer> => {
    const { keys, label, isTentative } = request
    const steps = keys.map((key) => toStep(key.seen === PRESENT ? this.#asKnown(key) : key))
    const problem = validateCommand({ op: 'swap', ...ANY_NUMBERS, steps, label, notAfter: undefined })
    if (problem !== undefined || !this.#mayApply(steps, caller)) {
      if (isTentative) return encoded(NOT_TRIED)
      if (problem !== undefined) throw RefusalError.of(problem)
      const response = await beforeProposing(this.#reads.read(caller, () => this.#withoutLog(steps, caller)))
      if (response !== NOTHING) return response
    }
    const audits = this.#auditForced(steps, label, caller)
    try {
      const response = await this.#propose(steps, request, caller)
      if (response.outcome === 'applied') for (const end of audits) end('OK')
      return encoded(response)
    } catch (error) {
      for (const end of audits) end(error instanceof RefusalError ? error.code : 'INTERNAL')
      throw error
    }
  }

  #asKnown(key: SwappedKey): SwappedKey {
    const seen = this.#servedClients.context.replica.machine.keys.modRevisionOf(key.name, key.key)
    return seen > SEEN.taken ? { ...key, seen } : key
  }

  async #propose(steps: readonly KeyStep[], request: SwapRequest, caller: Caller): Promise<SwapResponse> {
    const { label } = request
    const reply = await this.#sessions.perform(
      caller,
      request,
      ({ session, key, slot, seq }, notAfter): Swap => ({
        op: 'swap',
        session,
        key,
        slot,
        seq,
        steps,
        label,
        notAfter,
      }),
    )
    if (reply.kind === 'changed') return this.#changed(steps, caller)
    if (reply.kind === 'refused') throw RefusalError.of(reply)
    if (reply.kind !== 'swapped') throw new Error(`a swap got the reply '${reply.kind}'`)
    const keys = reply.revisions.map((revision, k) => ({ revision, token: reply.tokens[k]! }))
    return { outcome: 'applied', revision: reply.revision, keys }
  }

  /** True if the swap writes something, and may succeed according to this node's possibly stale state. */
  #mayApply(steps: readonly KeyStep[], caller: Caller): boolean {
    if (this.#refusalOf(steps, caller) !== undefined) return false
    return steps.some(isWrite) && steps.every((step) => this.#isAsSeen(step) || this.#mayBeFreeSoon(step))
  }

  #refusalOf(steps: readonly KeyStep[], { principal }: Caller): Refused | undefined {
    const { machine } = this.#servedClients.context.replica
    return checkKeyTtls(machine.rules, steps) ?? denialOfSteps(machine, principal, steps)
  }

  #isAsSeen({ name, key, seen }: KeyStep): boolean {
    return this.#servedClients.context.replica.machine.keys.modRevisionOf(name, key) === seen
  }

  /**
   * True if the step creates a key that still exists although its TTL has passed. The swap's own log entry
   * may expire that key.
   */
  #mayBeFreeSoon(step: KeyStep): boolean {
    const { replica } = this.#servedClients.context
    const view = createsKey(step) ? replica.machine.keys.get(step.name, step.key) : undefined
    return view !== undefined && view.expiresAt <= replica.clusterNow()
  }

  /** Returns the response if up-to-date local state decides it, or `NOTHING` if the swap must be proposed. */
  #withoutLog(steps: readonly KeyStep[], caller: Caller): Buffer {
    const { machine } = this.#servedClients.context.replica
    const denied = this.#refusalOf(steps, caller)
    if (denied !== undefined) throw RefusalError.of(denied)
    if (!steps.every((step) => this.#isAsSeen(step))) return encoded(this.#changed(steps, caller))
    if (steps.some(isWrite)) return NOTHING
    const keys = steps.map(() => ({ revision: 0, token: 0 }))
    return encoded({ outcome: 'applied', revision: machine.revision, keys })
  }

  /** This node's state must be at least as new as the call. */
  #changed(steps: readonly KeyStep[], { principal }: Caller): SwapResponse {
    const { revision, keys } = snapshotOf(this.#servedClients.context.replica, principal, {
      keys: steps,
      queues: [],
    })
    return { outcome: 'changed', revision, keys }
  }

  /** Begins an audit record for each write to another user's key, which counts as an intervention. */
  #auditForced(steps: readonly KeyStep[], note: string, { audit, principal }: Caller): EndAudit[] {
    if (audit === undefined) return []
    const { keys } = this.#servedClients.context.replica.machine
    return steps.flatMap((step) => {
      const view = isWrite(step) && step.seen > SEEN.taken ? keys.get(step.name, step.key) : undefined
      if (view === undefined || view.user === principal.name) return []
      return audit('forceRelease', { name: step.name, token: view.token, note })
    })
  }
}

function isWrite({ action }: KeyStep): boolean {
  return action !== 'compare'
}
