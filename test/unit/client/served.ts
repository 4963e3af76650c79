import { after, before } from 'node:test'
import { type ConnectOptions, connect, type Keeper } from '../../../src/client/index.js'
import { OneNode, until } from '../service/one-node.js'

export { until }

/** A real node for the tests of one suite, and its clients, which are closed at the end. */
export class Served {
  readonly #keepers: Keeper[] = []
  #node: OneNode | undefined

  constructor() {
    before(async () => {
      this.#node = await OneNode.inline()
    })
    after(async () => {
      await Promise.all(this.#keepers.map((keeper) => keeper.close({ waitFor: 'work' })))
      await this.#node?.stop()
    })
  }

  get address(): string {
    return this.#node!.address
  }

  async connect(options: ConnectOptions = {}): Promise<Keeper> {
    const keeper = await connect(this.address, options)
    this.#keepers.push(keeper)
    return keeper
  }
}

/** The numbers of holders, waiters and members of a name. */
export async function countsOf(keeper: Keeper, name: string): Promise<[number, number, number]> {
  const { holderCount: holding, waiterCount: waiting, memberCount: joined } = await keeper.get(name)
  return [holding, waiting, joined]
}

/** Resolves when this many wait. */
export async function waiting(keeper: Keeper, name: string, count: number): Promise<void> {
  await until(async () => (await keeper.get(name)).waiterCount === count)
}
