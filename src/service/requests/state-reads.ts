import { noLeader } from '../../protocol/refusal.js'
import type { Caller } from '../access/caller.js'
import type { ServedClients } from '../served-clients.js'
import { TimedCall } from './timed-call.js'

const TIMEOUT_MS = 5_000
/** How soon to repeat a read that no leader could confirm. */
const RETRY_MS = 50
const NOTHING = Buffer.alloc(0)

interface Read {
  /** Undefined once the call is refused or cancelled: it refers to the request, which the port then no longer counts. */
  answer: (() => void) | undefined
}

/**
 * Linearizable reads of this node's state. Those of one turn of the event loop are confirmed together, and answered in slices, one of each
 * connection after the other.
 */
export class StateReads {
  readonly #servedClients: ServedClients
  #pending: Read[] = []

  constructor(servedClients: ServedClients) {
    this.#servedClients = servedClients
  }

  /**
   * Resolves with the encoded response that `make` returns, which is called when this node's state is at least as new
   * as the request, and allows it. Rejects with what it throws, or with a `RefusalError`.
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
   * Resolves when this node's state is at least as new as the request, and allows it. Rejects with a `RefusalError`.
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
      // The entry that founds a new cluster also sets its feature level. An earlier answer would ask for an upgrade.
      if (isConfirmed && replica.machine.founding.id !== 0) for (const read of pending) read.answer?.()
      else clock.after(RETRY_MS, () => this.#repeat(pending))
    })
  }

  #repeat(pending: readonly Read[]): void {
    for (const read of pending) if (read.answer !== undefined) this.#add(read)
  }
}
