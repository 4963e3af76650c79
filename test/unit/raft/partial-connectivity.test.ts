import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { NodeId, Status } from '../../../raft/index.js'
import { RaftCluster, SHORT_TIMEOUTS, seeded } from './cluster.js'

const SEEDS = 150
const IDS: readonly NodeId[] = [1, 2, 3, 4, 5]

/** Five nodes with equal logs. Then some links between them are cut at random, permanently. */
class PartlyConnectedCluster {
  readonly #random: () => number
  readonly #cluster: RaftCluster
  readonly #cut = new Set<string>()

  constructor(seed: number) {
    this.#random = seeded(seed)
    this.#cluster = new RaftCluster(IDS, () => this.#random, SHORT_TIMEOUTS)
  }

  /** With `oneWay`, each direction of a link is cut independently. */
  cutSome(oneWay: boolean): void {
    const density = this.#random()
    for (const a of IDS) {
      for (const b of IDS) {
        if (a >= b) continue
        const there = this.#random() < density
        const back = oneWay ? this.#random() < density : there
        if (there) this.#cut.add(`${a}>${b}`)
        if (back) this.#cut.add(`${b}>${a}`)
      }
    }
  }

  /** Whether some node has two-way links to enough others for a majority. */
  get hasCentralNode(): boolean {
    return IDS.some((a) => IDS.filter((b) => a === b || this.#linked(a, b)).length >= 3)
  }

  /** The serving leader of the latest term, as `id of term`. */
  get leader(): string | undefined {
    const leader = this.#newestLeader()
    return leader && `${leader.id} of ${leader.term}`
  }

  /** Whether a proposal of the leader is committed. */
  commits(): boolean {
    const before = this.#cluster.checker.committed.length
    this.#cluster.step(this.#newestLeader()!.id, [{ kind: 'propose', payload: new Uint8Array(1) }])
    this.tick()
    return this.#cluster.checker.committed.length > before
  }

  /** All nodes tick. Messages on working links arrive at once, and writes complete at once. */
  tick(): void {
    for (const id of IDS) {
      this.#cluster.step(id, [{ kind: 'tick' }])
      this.#write(id)
    }
    while (this.#cluster.network.length > 0) {
      for (const message of this.#cluster.network.splice(0)) {
        if (this.#cut.has(`${message.from}>${message.to}`)) continue
        this.#cluster.deliver(message)
        this.#write(message.to)
      }
    }
  }

  #newestLeader(): Status | undefined {
    const statuses = this.#cluster.running.map(({ node }) => node!.status())
    return statuses.filter(({ serving }) => serving).sort((a, b) => b.term - a.term)[0]
  }

  #write(id: NodeId): void {
    while (this.#cluster.member(id).pending.length > 0) this.#cluster.write(id)
  }

  #linked(a: NodeId, b: NodeId): boolean {
    return !this.#cut.has(`${a}>${b}`) && !this.#cut.has(`${b}>${a}`)
  }
}

describe('partial connectivity (fault 10)', () => {
  for (const oneWay of [false, true]) {
    const links = oneWay ? 'one way or both' : 'both ways'
    it(`still leads to one stable leader within ten election timeouts, with links cut ${links}`, () => {
      let tried = 0
      for (let seed = 1; seed <= SEEDS; seed++) {
        const nodes = new PartlyConnectedCluster(seed)
        for (let tick = 0; tick < 100; tick++) nodes.tick()
        nodes.cutSome(oneWay)
        if (!nodes.hasCentralNode) continue
        tried++
        for (let tick = 0; tick < 10 * SHORT_TIMEOUTS.electionTicks; tick++) nodes.tick()
        const { leader } = nodes
        assert(leader !== undefined, `seed ${seed}: no leader`)
        for (let tick = 0; tick < 300; tick++) {
          nodes.tick()
          assert.equal(nodes.leader, leader, `seed ${seed}: the leader changes`)
        }
        assert(nodes.commits(), `seed ${seed}: the leader commits nothing`)
      }
      assert(tried > SEEDS / 3, `${tried} seeds with a node that reaches a majority`)
    })
  }
})
