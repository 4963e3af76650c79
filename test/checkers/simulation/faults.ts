import type { NodeId } from '../../../raft/index.js'
import type { ClientNetwork } from '../../../src/testing/simulated/client-network.js'
import type { Paths, Weather } from '../../../src/testing/simulated/paths.js'
import { hostOf, type WildNetwork } from '../../../src/testing/simulated/peer-link.js'
import type { PeerNetwork } from '../../../src/testing/simulated/peer-network.js'
import type { Process } from '../../../src/testing/simulated/process.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import type { SimulatedWorld } from '../../../src/testing/simulated/world.js'
import type { Client } from './client.js'
import type { Cluster } from './cluster.js'
import type { History } from './history.js'
import type { Effect } from './site.js'

export interface FaultsParts {
  readonly world: SimulatedWorld
  readonly random: Random
  readonly history: History
  readonly cluster: Cluster
  readonly paths: Paths
  readonly peers: PeerNetwork
  /** For the network between peers, and for that of the clients. */
  readonly weathers: readonly Weather[]
  readonly wild: WildNetwork | undefined
  readonly clientNetwork: ClientNetwork
  readonly clients: () => readonly Client[]
  /** Processes of clients that hold a lock now. */
  readonly holders: () => readonly Process[]
  /** Kills a client process, and starts another one. */
  readonly replaceClient: (client: Client) => void
  readonly onAwake: (process: Process) => void
  /** How long from one fault to the next, on average, in ms. */
  readonly pauseMs: number
  readonly onlyStallsLeaders: boolean
}

const LEAST_MS = 20
/** Free bytes on a disk; far less than the reserve of a node. */
const LITTLE_BYTES = 1024 * 1024
/** Rare effects are listed several times. */
const EFFECTS: readonly Effect[] = [
  'send',
  'snapshot',
  'snapshot',
  'write',
  'checkpoint',
  'compact',
  'install',
  'install',
]

/**
 * Injects faults, one after the other and several at a time: each fault begins at a random moment, lasts for a while, and ends by itself.
 * Each seed has only some kinds of faults, because faults that always come together hide each other.
 */
export class Faults {
  readonly #parts: FaultsParts
  readonly #kinds: (() => void)[]
  readonly #undo = new Set<() => void>()
  readonly #lastsMs: number
  readonly #fairWeathers: readonly Weather[]
  readonly #usualWildness: WildNetwork | undefined
  #storms = 0
  #awayUntilMs = 0
  #over = false
  count = 0

  constructor(parts: FaultsParts) {
    this.#parts = parts
    const { random, weathers, wild } = parts
    this.#fairWeathers = weathers.map((weather) => ({ ...weather }))
    this.#usualWildness = wild && { ...wild }
    this.#lastsMs = random.pick([200, 1_000, 3_000])
    const ofClients = [
      this.#cutClient,
      this.#flapClient,
      this.#resetClients,
      this.#storm,
      this.#freezeClient,
      this.#blockClient,
      this.#killClient,
    ]
    const ofNodes = [
      this.#crash,
      this.#crashAmidst,
      this.#away,
      this.#powerCut,
      this.#orderlyStop,
      this.#freezeNode,
      this.#splitPeers,
      this.#isolateLeader,
      this.#deposeStalledLeader,
      this.#splitChange,
      this.#oneWay,
      this.#resetPeers,
      this.#failTransfers,
      this.#slowDisk,
      this.#fillDisks,
      this.#storm,
    ]
    const ofDisks = [this.#away, this.#crashAmidst, this.#orderlyStop, this.#slowDisk, this.#fillDisks]
    const all = random
      .pick([ofClients, ofNodes, ofDisks, [...ofClients, ...ofNodes]])
      .map((kind) => kind.bind(this))
    const some = random.some(all, random.pick([0.2, 0.5, 0.9]))
    this.#kinds = some.length === 0 ? [random.pick(all)] : some
    if (parts.onlyStallsLeaders) this.#kinds = [() => this.#deposeStalledLeader()]
    this.#next()
  }

  /** Ends all faults, and begins no more. */
  end(): void {
    this.#over = true
    for (const undo of [...this.#undo]) undo()
    this.#parts.cluster.settle()
  }

  /**
   * Makes three transfers of leadership in a row fail, within this time. Returns for how long the leader proposes nothing
   * at most: together they extend no TTL by more than one of them does.
   */
  failTransfers(withinMs: number): number {
    const { world, peers, cluster } = this.#parts
    const pausedMs = withinMs + 50
    peers.losesTransfers = true
    for (let time = 0; time < 3; time++) {
      world.plan(time * pausedMs, () => {
        const { leader } = cluster
        const other = cluster.members?.find(({ id }) => id !== leader?.id)
        if (other !== undefined) leader?.replica.transferTo(other.id, () => undefined)
      })
    }
    return pausedMs
  }

  #next(): void {
    const { world, random } = this.#parts
    world.plan(random.exponential(this.#parts.pauseMs), () => {
      if (this.#over) return
      this.count++
      random.pick(this.#kinds)()
      this.#next()
    })
  }

  #during(undo: () => void, lastsMs = LEAST_MS + this.#parts.random.exponential(this.#lastsMs)): void {
    const { world } = this.#parts
    const once = (): void => {
      if (this.#undo.delete(once)) undo()
    }
    this.#undo.add(once)
    world.plan(lastsMs, once)
  }

  // ---- nodes

  #crash(): void {
    const { cluster, random } = this.#parts
    const id = this.#target()
    cluster.crash(id)
    // Sooner or later; sometimes at once.
    if (random.chance(0.2)) cluster.start(id)
    else this.#during(() => cluster.start(id))
  }

  /** Crashes a node while it sends something, at either end of a snapshot, or during any change of the disk. */
  #crashAmidst(): void {
    this.#crashAt(this.#target(), this.#parts.random.pick(EFFECTS), 4)
  }

  #crashAt(id: NodeId, effect: Effect, countMax: number): void {
    const { cluster, random } = this.#parts
    const then = (): void => {
      if (random.chance(0.5)) this.#parts.world.plan(random.between(1, 50), () => cluster.start(id))
      else this.#during(() => cluster.start(id))
    }
    cluster.crashAt(id, { effect, count: random.integer(1, countMax), then })
  }

  /**
   * A node misses so much that it needs a snapshot; its clients may stay with it. Sometimes it crashes again as soon as it is back,
   * and another snapshot follows, or overlaps with the first.
   */
  #away(): void {
    const { world, random, cluster } = this.#parts
    // The others can continue only if all of them run.
    if (this.#awayUntilMs > world.nowMs || cluster.running.length < cluster.ids.length) return
    const id = this.#target()
    const lastsMs = random.between(1_000, 5_000)
    this.#awayUntilMs = world.nowMs + lastsMs
    this.#leave(id, lastsMs)
    if (random.chance(0.5)) this.#crashByHalves(id)
    else world.plan(lastsMs + random.exponential(100), () => !this.#over && this.#leaveAgain(id))
  }

  #leaveAgain(id: NodeId): void {
    this.#leave(id, this.#parts.random.between(500, 3_000))
  }

  /** When the node is back and receives a snapshot, the receiver crashes in the middle of it, or the sender. */
  #crashByHalves(id: NodeId): void {
    const { cluster, random } = this.#parts
    const effect = random.pick<Effect>(['snapshot', 'install', 'install'])
    const victim = effect === 'install' ? id : random.pick([id, cluster.leader?.id ?? id])
    this.#crashAt(victim, effect, effect === 'snapshot' ? 6 : 1)
  }

  #leave(id: NodeId, lastsMs: number): void {
    const { cluster, random } = this.#parts
    if (random.chance(0.5)) {
      const others = cluster.ids.filter((other) => other !== id)
      this.#cut(
        others.flatMap((other) => bothWays(hostOf(id), hostOf(other))),
        lastsMs,
      )
    } else {
      cluster.crash(id)
      this.#during(() => cluster.start(id), lastsMs)
    }
  }

  #powerCut(): void {
    const { cluster } = this.#parts
    for (const id of cluster.ids) {
      cluster.crash(id)
      this.#during(() => cluster.start(id))
    }
  }

  #orderlyStop(): void {
    const { cluster } = this.#parts
    const id = this.#target()
    cluster.stop(id, () => this.#during(() => cluster.start(id)))
  }

  #freezeNode(): void {
    const process = this.#parts.cluster.node(this.#target())?.process
    if (process !== undefined) this.#freeze(process)
  }

  #slowDisk(): void {
    const { cluster, random, history } = this.#parts
    const id = this.#target()
    const max = random.pick([30, 300, 3_000])
    history.note(hostOf(id), `disk slow: ${max}`)
    cluster.setSyncMs(id, { min: max / 3, max })
    this.#during(() => cluster.setSyncMs(id))
  }

  /** Other files fill one disk or several, completely or nearly, and are removed after a while. */
  #fillDisks(): void {
    const { cluster, random, history } = this.#parts
    const ids = random.chance(0.5) ? [this.#target()] : random.some(cluster.ids, 0.7)
    for (const id of ids) {
      const freeBytes = random.chance(0.2) ? 0 : LITTLE_BYTES
      history.note(hostOf(id), `has ${freeBytes} bytes left`)
      cluster.setFreeDiskBytes(id, freeBytes)
      const clearAway = (): void => {
        cluster.setFreeDiskBytes(id)
        cluster.start(id)
      }
      this.#during(clearAway, random.between(1_000, 6_000))
    }
  }

  /** The leader more often than others: most things happen there. */
  #target(): number {
    const { cluster, random } = this.#parts
    const { leader } = cluster
    return leader !== undefined && random.chance(0.4) ? leader.id : random.pick(cluster.ids)
  }

  // ---- the network

  #splitPeers(): void {
    const { cluster, random } = this.#parts
    const side = random.some(cluster.ids, 0.5)
    const other = cluster.ids.filter((id) => !side.includes(id))
    const pairs = side.flatMap((a) => other.flatMap((b) => bothWays(hostOf(a), hostOf(b))))
    // Some clients may be on one side of it.
    const strangers = this.#parts.clients().flatMap(({ process }) => {
      const far = random.pick([side, other, []])
      return far.flatMap((id) => bothWays(process.name, hostOf(id)))
    })
    this.#cut([...pairs, ...strangers])
  }

  #isolateLeader(): void {
    const { cluster, random } = this.#parts
    const { leader } = cluster
    if (leader === undefined) return
    const others = cluster.ids.filter((id) => id !== leader.id)
    const pairs = others.flatMap((id) => bothWays(hostOf(leader.id), hostOf(id)))
    this.#cut(random.chance(0.5) ? pairs : pairs.filter(([from]) => from === hostOf(leader.id)))
  }

  /**
   * The leader stalls with a round of heartbeats in flight, and the network holds the responses back. Some of them arrive soon after it has
   * continued, when another leader has been elected, and its own clients have sent it further renewals.
   */
  #deposeStalledLeader(): void {
    const { cluster, random, world, clients } = this.#parts
    cluster.checks.whenRenewing((leader) => {
      if (this.#over || this.#awayUntilMs > world.nowMs) return
      const stallMs = random.between(1_000, 2_500)
      this.#awayUntilMs = world.nowMs + stallMs + 500
      const [host, others] = [hostOf(leader), cluster.ids.filter((id) => id !== leader).map(hostOf)]
      const toOthers = (name: string) => others.map((other) => [name, other] as const)
      const late = random.pick(others)
      for (const other of others) this.#cut([[other, host]], stallMs + (other === late ? 300 : 5))
      this.#cut(
        random.some(clients(), 0.7).flatMap(({ process }) => toOthers(process.name)),
        stallMs + 300,
      )
      world.plan(0.5, () => {
        const process = cluster.node(leader)?.process
        if (!this.#over && process !== undefined) this.#freeze(process, 'stopped', stallMs)
      })
      world.plan(stallMs, () => this.#over || this.#cut(toOthers(host), 300))
    })
  }

  /** A leader that is cut off with a few nodes, or dies, changes the members. The other nodes continue, and undo the change. */
  #splitChange(): void {
    const { cluster, random } = this.#parts
    cluster.checks.whenChanging((leader) => {
      if (this.#over) return
      const others = cluster.ids.filter((id) => id !== leader)
      const companions = random.integer(0, Math.floor(others.length / 2) - 1)
      const side = [leader, ...others.slice(0, companions)]
      const far = others.filter((id) => !side.includes(id))
      const pairs = side.flatMap((a) => far.flatMap((b) => bothWays(hostOf(a), hostOf(b))))
      this.#cut(pairs, random.between(500, 4_000))
      if (random.chance(0.3)) this.#crashAt(leader, random.pick<Effect>(['send', 'write']), 3)
    })
  }

  #oneWay(): void {
    const { cluster, random } = this.#parts
    const pairs = cluster.ids.flatMap((a) =>
      cluster.ids.filter((b) => b !== a).map((b) => [hostOf(a), hostOf(b)] as const),
    )
    this.#cut(random.some(pairs, 0.4))
  }

  #cutClient(): void {
    const { cluster, random } = this.#parts
    const host = this.#victim().name
    const nodes = random.chance(0.5) ? cluster.ids : random.some(cluster.ids, 0.5)
    const pairs = nodes.flatMap((id) => bothWays(host, hostOf(id)))
    this.#cut(random.chance(0.6) ? pairs : random.some(pairs, 0.5), this.#outlastingMs())
  }

  #flapClient(): void {
    this.#flap(this.#victim().name)
  }

  /** The host is cut off. As soon as its messages arrive, it is cut off again, for longer. */
  #flap(host: string): void {
    const { cluster, random, world, paths, history } = this.#parts
    const mend = paths.cut(cluster.ids.map((id) => [hostOf(id), host]))
    history.note('network', `flaps for ${host}`)
    world.plan(random.between(50, 1_000), () => {
      mend()
      world.plan(random.between(0, 600), () => {
        const pairs = cluster.ids.flatMap((id) => bothWays(host, hostOf(id)))
        if (!this.#over) this.#cut(pairs, this.#outlastingMs())
      })
    })
  }

  /** Longer than some TTLs, or than all of them. */
  #outlastingMs(): number {
    return this.#parts.random.pick([500, 2_000, 6_000])
  }

  #cut(pairs: readonly (readonly [string, string])[], lastsMs?: number): void {
    this.#parts.history.note('network', `cut ${pairs.map(([from, to]) => `${from}>${to}`).join(' ')}`)
    const undo = this.#parts.paths.cut(pairs)
    this.#during(() => {
      this.#parts.history.note('network', 'mended')
      undo()
    }, lastsMs)
  }

  #resetPeers(): void {
    const { random, peers } = this.#parts
    const share = random.pick([0.2, 1])
    peers.reset(() => random.chance(share))
  }

  /** The leader transfers its leadership, and the transferee does not take over. */
  #failTransfers(): void {
    const { cluster, random, peers } = this.#parts
    const { leader } = cluster
    if (leader === undefined || peers.losesTransfers) return
    peers.losesTransfers = true
    this.#during(() => {
      peers.losesTransfers = false
    })
    leader.replica.transferTo(random.pick(cluster.ids), () => undefined)
  }

  #resetClients(): void {
    const { random, clientNetwork } = this.#parts
    const share = random.pick([0.2, 1])
    clientNetwork.reset(() => random.chance(share))
  }

  /** Packets are late. Between peers in a wild network they are also lost and duplicated. */
  #storm(): void {
    const { weathers, wild, random } = this.#parts
    this.#storms++
    for (const weather of random.some(weathers, 0.7))
      Object.assign(weather, { latencyMs: random.pick([5, 20, 100]), slowShare: random.pick([0, 0.1]) })
    if (wild !== undefined) Object.assign(wild, { lost: 0.3, doubled: 0.3, belated: 0.05 })
    this.#during(() => {
      if (--this.#storms > 0) return
      weathers.forEach((weather, k) => {
        Object.assign(weather, this.#fairWeathers[k])
      })
      if (wild !== undefined) Object.assign(wild, this.#usualWildness)
    })
  }

  // ---- clients

  #freezeClient(): void {
    this.#freeze(this.#victim())
  }

  /** Blocks the event loop of a client. Sometimes its background renewer has a fault meanwhile. */
  #blockClient(): void {
    const victim = this.#victim()
    this.#freeze(victim, 'blocked')
    if (this.#parts.random.chance(0.5)) this.#flap(victim.name)
  }

  /** A client that holds a lock more often than others: it has most to lose. */
  #victim(): Process {
    const { random, clients, holders } = this.#parts
    const holding = holders()
    return holding.length > 0 && random.chance(0.6) ? random.pick(holding) : random.pick(clients()).process
  }

  #killClient(): void {
    this.#parts.replaceClient(this.#parts.random.pick(this.#parts.clients()))
  }

  #freeze(process: Process, how: 'stopped' | 'blocked' = 'stopped', lastsMs?: number): void {
    if (!process.awake) return
    const { history, onAwake } = this.#parts
    history.note(process.name, how)
    if (how === 'stopped') process.stop()
    else process.block()
    this.#during(() => {
      if (!process.alive) return
      history.note(process.name, 'continues')
      onAwake(process)
      process.continue()
    }, lastsMs)
  }
}

function bothWays(a: string, b: string): [string, string][] {
  return [
    [a, b],
    [b, a],
  ]
}
