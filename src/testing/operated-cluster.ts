import type { NodeId } from '../../raft/index.js'
import { connectWith } from '../client/connect.js'
import type { Keeper } from '../client/keeper.js'
import { ClientHost } from './client-host.js'
import { ScheduleOperator } from './schedule-operator.js'
import { addressOf } from './simulated/client-network.js'
import { Random } from './simulated/random.js'
import { TestNodes } from './test-nodes.js'
import { VirtualTime } from './virtual-time.js'

/** The longest wait for something that should take only seconds. */
const LIMIT_MS = 5 * 60_000
const SILENT = { info: (): void => undefined, warn: (): void => undefined }

export interface OperatedClusterOptions {
  readonly seed: number
  readonly nodes: number
  /** The true time at which the first node starts, in ms since 1970. */
  readonly startMs: number
  readonly level: number
}

/**
 * A test cluster with an operator's controls: the feature level, each node's clock and power, and the calls
 * for schedules. Only this project's tests use it.
 */
export class OperatedCluster implements Disposable {
  readonly time = new VirtualTime()
  readonly nodes: TestNodes
  readonly operator: ScheduleOperator

  constructor({ seed, nodes, startMs, level }: OperatedClusterOptions) {
    const wallMs = (): number => startMs + Math.floor(this.time.world.nowMs)
    this.nodes = new TestNodes(nodes, this.time, new Random(seed), wallMs, false, level)
    this.operator = new ScheduleOperator(this.nodes)
  }

  /** The true time. A node's clock may differ from it. */
  get nowMs(): number {
    return this.nodes.wallMs()
  }

  async startNodes(): Promise<void> {
    await this.nodes.start()
    await this.#untilLed()
  }

  /** Stops the nodes, and lets time pass until the others have a leader, if they are a majority. */
  async stopNodes(ids: readonly NodeId[], how: 'signal' | 'power cut'): Promise<void> {
    for (const id of ids)
      if (how === 'power cut') this.nodes.kill(id)
      else await this.settled(this.nodes.stop(id))
    if (this.nodes.hasMajority) await this.#untilLed()
  }

  async connect(label: string, ttlMs: number): Promise<{ keeper: Keeper; host: ClientHost }> {
    const host = new ClientHost(label, this.nodes)
    const options = { label, ttlMs, logger: SILENT }
    return {
      host,
      keeper: await this.settled(connectWith(host.ports, this.nodes.ids.map(addressOf), options)),
    }
  }

  /** Lets time pass until the promise settles, and settles the same way. */
  settled<T>(promise: Promise<T>): Promise<T> {
    return this.time.untilSettled('a call', LIMIT_MS, promise)
  }

  [Symbol.dispose](): void {
    this.time.stop(new Error('this cluster is closed'))
  }

  #untilLed(): Promise<void> {
    return this.time.until('a leader', LIMIT_MS, () => this.nodes.leader !== undefined)
  }
}
