import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import type { Endpoint } from '../../cluster/protocols/endpoint.js'
import { CallFailure, type LockClient } from '../../cluster/protocols/lock-client.js'
import type { AttackProtocol } from '../../cluster/protocols/protocols.js'

/** How a node may treat a client that asks too much. Any other failure is a fault of the node, or of the attack. */
const TOLERATED: ReadonlySet<string> = new Set(['BUSY', 'LIMIT', 'NO_LEADER', 'DISCONNECTED'])
/** As a node asks with `BUSY`. */
const RETRY_MS = 500

/** The clients of one protocol during one attack, and what they have achieved. */
export class Attacker<Client extends LockClient = LockClient> {
  readonly protocol: AttackProtocol<Client>
  readonly endpoint: Endpoint
  /** See `Attack.work`. */
  done = 0
  /** Calls that were refused, or lost with their connection. */
  refused = 0
  /** What must not happen, even to a client like this. */
  readonly problems = new Set<string>()
  isOver = false
  readonly #prefix: string
  readonly #open = new Set<{ close(): void }>()
  #names = 0

  constructor(attack: string, protocol: AttackProtocol<Client>, endpoint: Endpoint) {
    this.protocol = protocol
    this.endpoint = endpoint
    this.#prefix = `${attack}/${protocol.name}`
  }

  connect(address = this.endpoint.address): Client {
    return this.own(this.protocol.connect({ ...this.endpoint, address }))
  }

  /** Closes it when the attack is over. */
  own<Closable extends { close(): void }>(closable: Closable): Closable {
    if (this.isOver) closable.close()
    else this.#open.add(closable)
    return closable
  }

  /** A name that nobody has used, and that is not a prefix of another. */
  newName(): string {
    return `${this.#prefix}/${this.#names++}.`
  }

  /** Runs `step` again and again, `count` times in parallel, until the attack is over. */
  async repeat(count: number, step: (worker: number) => Promise<unknown>): Promise<void> {
    await times(count, async (worker) => {
      while (!this.isOver) await step(worker).then(nextTurn, (failure) => this.#backOff(failure))
    })
  }

  /** Runs `step` until it succeeds. Rejects if the attack is over first. */
  async insist<Result>(step: () => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        return await step()
      } catch (failure) {
        if (this.isOver) throw failure
        await this.#backOff(failure)
      }
    }
  }

  readonly onFailure = (failure: unknown): void => {
    if (this.isOver) return
    if (!(failure instanceof CallFailure)) this.problems.add(String((failure as Error).stack))
    else if (TOLERATED.has(failure.code)) this.refused++
    else this.problems.add(`${failure.code} ${failure.message}`)
  }

  /** All its clients leave at once. */
  stop(): void {
    this.isOver = true
    for (const closable of this.#open) closable.close()
  }

  #backOff(failure: unknown): Promise<void> {
    this.onFailure(failure)
    return sleep(RETRY_MS)
  }
}

/** Runs `step` this many times in parallel. */
export function times<Result>(count: number, step: (index: number) => Promise<Result>): Promise<Result[]> {
  return Promise.all(Array.from({ length: count }, (_, index) => step(index)))
}
