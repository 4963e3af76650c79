import type { CommandReply, GrantLease, RequestId, Swap } from '../../machine/commands/command.js'
import { LEFTOVERS_IN_THE_WAY, SESSION_EXPIRED } from '../../machine/commands/refusals.js'
import type { TimedWrite } from '../../protocol/key-calls.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { Caller } from '../access/caller.js'
import { principalOf } from '../access/client-identity.js'
import { propose } from '../requests/proposal.js'
import type { ServedClients } from '../served-clients.js'
import { checkTimeLeft, LATE_WRITE } from './late-writes.js'

/** The most attempts for a request that the machine refuses for a temporary reason. */
const ATTEMPTS_MAX = 20
const RETRY_MS = 10

type MakeWrite = (numbers: RequestId, notAfter: number | undefined) => Swap | GrantLease

interface AdapterSession {
  readonly key: number
  /** The session id, or 0 until the session is open. */
  id: number
  users: number
  /**
   * All slots share one seq counter, so that a slot can be reused even if its last request never got a reply.
   */
  seq: number
  slotCount: number
  readonly freeSlots: number[]
}

/**
 * The sessions through which this node proposes the writes of the Redis and etcd adapters, one per principal.
 * A session makes the machine perform each request only once. Otherwise a late duplicate could take a lock
 * again after its release.
 */
export class AdapterSessions {
  readonly #servedClients: ServedClients
  readonly #randomKey: () => number
  readonly #byPrincipal = new Map<string, AdapterSession>()
  #sizeToPrune = 0

  constructor(servedClients: ServedClients, randomKey: () => number) {
    this.#servedClients = servedClients
    this.#randomKey = randomKey
  }

  /**
   * Resolves with the reply, or rejects with a `RefusalError`. Use `wasNotDone` to tell whether a rejected
   * write certainly had no effect.
   */
  async perform(caller: Caller, write: TimedWrite, make: MakeWrite): Promise<CommandReply> {
    const { clock, replica } = this.#servedClients.context
    let notAfter: number | undefined
    const session = this.#sessionOf(caller)
    session.users++
    try {
      for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
        if (!this.#isOpen(session)) await beforeProposing(this.#open(session, caller))
        const leftMs = checkTimeLeft(write, clock)
        // The deadline in cluster time. While an adapter session is open, `machine.at` lags by up to about
        // 300 ms, which only makes the deadline earlier. Retries keep the first deadline, because a suspended
        // host's clock may have stood still.
        notAfter ??= replica.machine.at + leftMs
        const reply = await this.#attempt(session, caller, (numbers) => make(numbers, notAfter))
        if (reply.kind === 'refused' && reply.code === 'TIMEOUT') throw LATE_WRITE
        if (reply === SESSION_EXPIRED) session.id = 0
        else if (reply.kind !== 'refused' || reply.code !== 'BUSY') return reply
        else await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve))
      }
      return LEFTOVERS_IN_THE_WAY
    } finally {
      session.users--
    }
  }

  async #attempt(
    session: AdapterSession,
    caller: Caller,
    make: (numbers: RequestId) => Swap | GrantLease,
  ): Promise<CommandReply> {
    const slot = session.freeSlots.pop() ?? session.slotCount++
    let isProposed = false
    try {
      const command = make({ session: session.id, key: session.key, slot, seq: ++session.seq })
      return await propose(this.#servedClients, caller, command, () => {
        isProposed = true
      })
    } catch (error) {
      throw isProposed ? error : asNotProposed(error)
    } finally {
      session.freeSlots.push(slot)
    }
  }

  /** Concurrent calls send the same command, and so get the same session. */
  async #open(session: AdapterSession, caller: Caller): Promise<void> {
    const label = `adapters of node ${this.#servedClients.context.nodeId}`
    const principal = principalOf(caller.principal)
    const reply = await propose(this.#servedClients, caller, {
      op: 'openAdapter',
      key: session.key,
      label,
      principal,
    })
    if (reply.kind === 'refused') throw RefusalError.of(reply)
    if (reply.kind === 'opened') session.id = reply.session
  }

  #isOpen({ id }: AdapterSession): boolean {
    return this.#servedClients.context.replica.machine.sessions.get(id)?.ended === ''
  }

  #sessionOf({ principal: { name, roles } }: Caller): AdapterSession {
    const principal = roles.length === 0 ? name : [name, ...roles].join('\n')
    const known = this.#byPrincipal.get(principal)
    if (known !== undefined) return known
    if (this.#byPrincipal.size >= this.#sizeToPrune) this.#prune()
    const session = { key: this.#randomKey(), id: 0, users: 0, seq: 0, slotCount: 0, freeSlots: [] }
    this.#byPrincipal.set(principal, session)
    return session
  }

  #prune(): void {
    for (const [principal, session] of this.#byPrincipal)
      if (session.users === 0 && !this.#isOpen(session)) this.#byPrincipal.delete(principal)
    this.#sizeToPrune = 2 * this.#byPrincipal.size
  }
}

/** Awaits a step that precedes the proposal of a write, and marks its refusals as having had no effect. */
export async function beforeProposing<T>(step: Promise<T>): Promise<T> {
  try {
    return await step
  } catch (error) {
    throw asNotProposed(error)
  }
}

/**
 * Converts `NO_LEADER` and `STOPPING`, which leave the outcome unknown, to `NOT_LEADER`, which means that
 * nothing was done: see `wasNotDone`.
 */
function asNotProposed(error: unknown): unknown {
  const isOpen = error instanceof RefusalError && (error.code === 'NO_LEADER' || error.code === 'STOPPING')
  return isOpen ? new RefusalError('NOT_LEADER', error.message) : error
}
