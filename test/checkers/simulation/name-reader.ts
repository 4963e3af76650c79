import { ClaimRole } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { Actor } from './actor.js'
import type { AdministratorParts } from './administrator.js'

const PAUSE_MS = 100
const READ_MS_MAX = 1_000

/** Reads everything that can be read, at any node. `AccessChecks` decides whether it may see what it gets. */
export class NameReader extends Actor {
  readonly #parts: Omit<AdministratorParts, 'history'>

  constructor(parts: Omit<AdministratorParts, 'history'>) {
    super()
    this.#parts = parts
    this.begin(() => this.#live())
  }

  async #live(): Promise<void> {
    const { process, random } = this.#parts
    while (!this.isEnding) {
      await this.#read().catch(() => undefined)
      await new Promise<void>((resolve) => process.clock.after(random.exponential(PAUSE_MS), () => resolve()))
    }
  }

  #read(): Promise<unknown> {
    const { network, process, random, addresses, names } = this.#parts
    const name = random.pick(names)
    const page = { after: 0, pageSize: 0 }
    const [method, request] = random.pick([
      ['getName', { name }],
      ['listNames', { prefix: random.pick(['', name.slice(0, 1)]), after: '', pageSize: 0 }],
      ['listClaims', { name, role: random.pick([ClaimRole.HOLDER, ClaimRole.WAITER]), ...page }],
      ['listSessions', page],
    ] as const)
    return network.call(process, random.pick(addresses()), method, request, READ_MS_MAX)
  }
}
