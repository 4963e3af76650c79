import type { RaftConfig } from '../../../raft/index.js'
import { createNode, type Node } from '../../server/node.js'
import type { NodePorts, NodeSettings } from '../../server/node-inputs.js'
import type { ClientNetwork } from './client-network.js'
import type { MemoryDisk } from './memory-disk.js'
import { hostOf } from './peer-link.js'
import type { Process } from './process.js'
import type { Random } from './random.js'
import { CLUSTER_ID, type SimulatedTransport } from './simulated-transport.js'

export interface NodeTuning
  extends Pick<NodeSettings, 'tickMs' | 'checkpointBytes' | 'applyBudget' | 'proposalLimits' | 'workMax'> {
  readonly raft: Omit<RaftConfig, 'id'>
  /** The size of the heap, half of which is the memory reserve. */
  readonly heapBytes: number
}

export interface NodeEnvironment
  extends Pick<NodeSettings, 'self' | 'nodes' | 'joins' | 'preference' | 'tokensFromClock'>,
    Pick<NodePorts, 'wallMs' | 'foundingWallMs' | 'logger' | 'onFatal'> {
  readonly process: Process
  readonly disk: MemoryDisk
  readonly transport: SimulatedTransport
  readonly clients: ClientNetwork
  readonly random: Random
  readonly tuning: NodeTuning
}

export function createSimulatedNode(environment: NodeEnvironment): Promise<Node> {
  const { self, nodes, joins, preference, tokensFromClock, tuning } = environment
  const { heapBytes: _, ...tuned } = tuning
  return createNode(
    {
      ...tuned,
      clusterId: CLUSTER_ID,
      self,
      nodes,
      joins,
      preference,
      tokensFromClock,
      // The clock stands still within a simulated event loop turn, so any other budget would never run out.
      workBudgetMs: 0,
      metricsPrefixes: [],
    },
    portsOf(environment),
  )
}

function portsOf(environment: NodeEnvironment): NodePorts {
  const { self, process, disk, transport, clients, random, tuning, wallMs, logger, onFatal } = environment
  const opened = disk.open()
  return {
    clock: process.clock,
    wallMs,
    foundingWallMs: environment.foundingWallMs,
    random: random.next,
    disk: opened,
    identity: opened.identity,
    directoryCheck: { watch: () => () => undefined },
    probeDisk: async () => undefined,
    freeDiskBytes: async () => disk.freeBytes,
    heap: new SimulatedHeap(tuning.heapBytes),
    transport,
    createApi: (servedClients) => clients.apiOf(hostOf(self), process, servedClients),
    logger,
    onFatal,
  }
}

/** A heap in which only the node's state takes up memory. */
class SimulatedHeap {
  #heldBytes: () => number = () => 0

  constructor(readonly limitBytes: number) {}

  get freeBytes(): number {
    return Math.max(0, this.limitBytes - this.#heldBytes())
  }

  start(heldBytes: () => number): void {
    this.#heldBytes = heldBytes
  }

  forgetMeasurement(): void {}

  stop(): void {}
}
