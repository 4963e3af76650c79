import { performance } from 'node:perf_hooks'
import { pino } from 'pino'
import { type NodeId, RAFT_DEFAULTS } from '../../raft/index.js'
import { FEATURE_LEVEL } from '../machine/cluster/feature-level.js'
import type { ReadonlyMachine } from '../machine/readonly-machine.js'
import { APPLY_BUDGET } from '../replica/applier.js'
import { proposalLimits } from '../replica/proposals/proposals.js'
import type { Node } from '../server/node.js'
import { ANONYMOUS } from '../service/access/client-identity.js'
import { limitLevel } from './level-limit.js'
import { addressOf, ClientNetwork } from './simulated/client-network.js'
import { createSimulatedNode, type NodeTuning } from './simulated/create-node.js'
import { MemoryDisk } from './simulated/memory-disk.js'
import { Paths } from './simulated/paths.js'
import { hostOf } from './simulated/peer-link.js'
import { PeerNetwork } from './simulated/peer-network.js'
import { Process } from './simulated/process.js'
import type { Random } from './simulated/random.js'
import { peerAddressOf } from './simulated/simulated-transport.js'
import type { VirtualTime } from './virtual-time.js'

const HEAP_BYTES = 1024 ** 3
/**
 * A real node's election timeouts, with ticks five times as long, because ticks and heartbeats are the main
 * cost of simulating time.
 */
const TUNING: NodeTuning = {
  tickMs: 50,
  raft: { ...RAFT_DEFAULTS, heartbeatTicks: 5, electionTicks: 12, disconnectTicks: 2 },
  checkpointBytes: 2 * 1024 ** 2,
  applyBudget: APPLY_BUDGET,
  proposalLimits: { ...proposalLimits(HEAP_BYTES), renewalWaitMsMax: 0 },
  heapBytes: HEAP_BYTES,
}
const LATENCY_MS = 0.1
/** How long time keeps running after a refused connection: enough for a client's first few retries. */
const BACKOFF_MS = 200

const ignore = (): void => undefined
/**
 * Uses the `performance` of node:perf_hooks, because fake timers replace `Date` and the global `performance`.
 */
const realWallMs = (): number => Math.floor(performance.timeOrigin + performance.now())
const logger = pino({ level: 'silent' }, { write: ignore })

export class TestNodes {
  readonly ids: readonly NodeId[]
  readonly clients: ClientNetwork
  /** How far each node's wall clock is ahead of `wallMs`; negative if it is behind. */
  readonly clockErrorsMs = new Map<NodeId, number>()
  readonly #paths = new Paths()
  readonly #peers: PeerNetwork
  readonly #disks = new Map<NodeId, MemoryDisk>()
  readonly #running = new Map<NodeId, { readonly process: Process; readonly node: Node }>()

  constructor(
    count: number,
    readonly time: VirtualTime,
    readonly random: Random,
    readonly wallMs: () => number,
    readonly tokensFromClock: boolean,
    readonly levelMax: number = FEATURE_LEVEL,
  ) {
    const { world } = time
    const network = { world, random, paths: this.#paths, weather: { latencyMs: LATENCY_MS, slowShare: 0 } }
    this.#peers = new PeerNetwork({ ...network, wild: undefined, tamper: (item) => item })
    this.clients = new ClientNetwork({
      ...network,
      fullSocketShare: 0,
      // Keep time running through the client's backoff, so that its request still completes without
      // `advance()`.
      onRefused: () => this.hasMajority && time.keepRunning(BACKOFF_MS),
      identityOf: () => ANONYMOUS,
    })
    this.ids = Array.from({ length: count }, (_, k) => k + 1)
    for (const id of this.ids)
      this.#disks.set(
        id,
        new MemoryDisk({ sync: (done) => world.plan(LATENCY_MS, done), random: random.next }),
      )
  }

  get hasMajority(): boolean {
    return this.#running.size > this.ids.length / 2
  }

  /**
   * The leader, once it has set the wall clock and all running nodes are connected to it and caught up.
   * Otherwise undefined.
   */
  get leader(): NodeId | undefined {
    const nodes = [...this.#running.values()].map(({ node }) => node.parts)
    const leader = nodes.find(({ replica }) => replica.status.serving)?.replica
    if (leader === undefined || !this.hasMajority) return undefined
    if (!leader.machine.schedules.clock.isSetIn(leader.status.term)) return undefined
    const id = leader.status.leader
    const isFollowed = nodes.every(
      ({ replica, servedClients }) =>
        replica.status.leader === id &&
        replica.appliedIndex === leader.appliedIndex &&
        (replica === leader || servedClients.context.connected().has(id)),
    )
    return isFollowed ? id : undefined
  }

  get machines(): ReadonlyMachine[] {
    return [...this.#running.values()].map(({ node }) => node.parts.replica.machine)
  }

  isGranted(token: number): boolean {
    return [...this.#running.values()].some(({ node }) => node.parts.replica.machine.claims.withToken(token))
  }

  /** Returns the lock delay of the claim with this token if it belongs to `once()`, and otherwise 0. */
  onceDelayMs(token: number): number {
    for (const { node } of this.#running.values()) {
      const options = node.parts.replica.machine.claims.withToken(token)?.options
      if (options?.fingerprint !== undefined) return options.lockDelayMs
    }
    return 0
  }

  createProcess(host: string): Process {
    return new Process(this.time.world, host, this.random.fork(), { clockRate: 1, busyness: 0 })
  }

  /** Drops all packets between the host and the nodes. Returns a function that ends the cut. */
  cutOff(host: string): () => void {
    return this.#paths.cut(
      this.ids.map(hostOf).flatMap((node) => [[host, node] as const, [node, host] as const]),
    )
  }

  async start(): Promise<void> {
    for (const [id, disk] of this.#disks) if (!this.#running.has(id)) await this.#start(id, disk)
  }

  /** Stops the node gracefully, as SIGTERM does. */
  async stop(id: NodeId): Promise<void> {
    await this.#running.get(id)?.node.stop()
    this.kill(id)
  }

  kill(id: NodeId): void {
    this.#running.get(id)?.process.kill()
    this.#running.delete(id)
    this.#disks.get(id)?.crash()
    this.#peers.gone(id)
    this.clients.gone(hostOf(id))
  }

  async #start(self: NodeId, disk: MemoryDisk): Promise<void> {
    const process = this.createProcess(hostOf(self))
    const node = await createSimulatedNode({
      self,
      nodes: this.ids.map((id) => ({ id, peer: peerAddressOf(id), client: addressOf(id) })),
      joins: false,
      process,
      disk,
      transport: this.#peers.createTransport(self, disk.facts.disk, process, {
        onSent: ignore,
        onAccepted: ignore,
      }),
      clients: this.clients,
      random: this.random.fork(),
      tuning: TUNING,
      tokensFromClock: this.tokensFromClock,
      wallMs: () => this.wallMs() + (this.clockErrorsMs.get(self) ?? 0),
      foundingWallMs: this.tokensFromClock ? realWallMs : undefined,
      logger,
      // Throw from a separate event, so that the error reaches the test instead of a `catch` in the node.
      onFatal: (error) =>
        this.time.world.plan(0, () => {
          throw error
        }),
    })
    if (this.levelMax < FEATURE_LEVEL) limitLevel(node, this.levelMax)
    this.#running.set(self, { process, node })
    await node.start()
  }
}
