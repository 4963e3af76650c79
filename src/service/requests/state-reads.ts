import { noLeader } from '../../protocol/refusal.js'
import type { Caller } from '../access/caller.js'
import type { ServedClients } from '../served-clients.js'
import { TimedCall } from './timed-call.js'

const TIMEOUT_MS = 5_000
/** How soon to repeat a read that no leader could confirm. */
const RETRY_MS = 50
const NOTHING = Buffer.alloc(0)

interface Read {
  /** Cleared when the call is refused or cancelled, so that the request can be garbage-collected. */
  answer: (() => void) | undefined
}

/**
 * Linearizable reads of this node's state. The reads of one turn of the event loop share one confirmation by
 * the leader, and are answered from the read queue.
 */
export class StateReads {
  readonly #servedClients: ServedClients
  #pending: Read[] = []

  constructor(servedClients: ServedClients) {
    this.#servedClients = servedClients
  }

  /**
   * Calls `make` once this node's state is at least as new as the request and the caller's permission is
   * checked. Resolves with the encoded response. Rejects with what `make` throws, or with a `RefusalError`.
   */
  read(caller: Caller, make: () => Buffer): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const call = new TimedCall(this.#servedClients, caller, TIMEOUT_MS, noLeader, (error) => {
        read.answer = undefined
        reject(error)
      })
      const makeIfAllowed = (): Buffer => {
        caller.permission.check()
        return make()
      }
      const { readQueue } = this.#servedClients.context
      const read: Read = { answer: () => call.respond(readQueue, () => resolve(makeIfAllowed())) }
      this.#add(read)
    })
  }

  /**
   * Resolves once this node's state is at least as new as the request and the caller's permission is checked.
   * Rejects with a `RefusalError`.
   */
  async confirm(caller: Caller): Promise<void> {
    await this.read(caller, () => NOTHING)
  }

  #add(read: Read): void {
    this.#pending.push(read)
    if (this.#pending.length === 1) this.#servedClients.context.clock.soon(() => this.#confirm())
  }

  #confirm(): void {
    const { clock, replica } = this.#servedClients.context
    const pending = this.#pending
    this.#pending = []
    replica.confirmRead((isConfirmed) => {
      // Also wait for the entry that founds a new cluster and sets its feature level. Before it, an answer
      // could wrongly tell the client that an upgrade is needed.
      if (isConfirmed && replica.machine.founding.id !== 0) for (const read of pending) read.answer?.()
      else clock.after(RETRY_MS, () => this.#repeat(pending))
    })
  }

  #repeat(pending: readonly Read[]): void {
    for (const read of pending) if (read.answer !== undefined) this.#add(read)
  }
}
