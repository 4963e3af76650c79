import type {
  ListSchedulesResponse,
  OpenSessionResponse,
  RunScheduleResponse,
  ScheduleState,
} from '../protocol/lockkeeper/v1/lockkeeper.js'
import type { UnaryMethod } from '../protocol/methods.js'
import { addressOf } from './simulated/client-network.js'
import type { Process } from './simulated/process.js'
import type { TestNodes } from './test-nodes.js'

const TIMEOUT_MS = 10_000

/**
 * Makes the calls with which the command line reads and controls schedules. Each method needs a leader, lets
 * time pass until the reply, and rejects with a `Problem` if the cluster refuses.
 */
export class ScheduleOperator {
  readonly #nodes: TestNodes
  readonly #process: Process

  constructor(nodes: TestNodes) {
    this.#nodes = nodes
    this.#process = nodes.createProcess('operator')
  }

  /** Resolves with the first hundred schedules. */
  async schedules(): Promise<ScheduleState[]> {
    const request = { prefix: '', after: '', pageSize: 0 }
    return (await this.#call<ListSchedulesResponse>('listSchedules', request)).schedules
  }

  /** Resolves with the due time of the triggered run, if the reply has one. */
  async runNow(name: string, dueMs?: number): Promise<number | undefined> {
    const fields = dueMs === undefined ? { name } : { name: '', earlier: { name, dueMs } }
    return (await this.#intervene<RunScheduleResponse>('runSchedule', fields)).dueMs || undefined
  }

  async suspend(name: string): Promise<void> {
    await this.#intervene('suspend', { name, note: 'a test', forMs: 0 })
  }

  async resume(name: string): Promise<void> {
    await this.#intervene('resume', { name, note: 'a test' })
  }

  async forget(name: string): Promise<void> {
    await this.#intervene('forgetSchedule', { name })
  }

  async #intervene<Reply>(method: UnaryMethod, fields: object): Promise<Reply> {
    const opening = { ttlMs: TIMEOUT_MS, label: 'operator', key: 0, forInterventions: true }
    const { session } = await this.#call<OpenSessionResponse>('openSession', opening)
    try {
      return await this.#call<Reply>(method, { session, slot: 0, seq: 1, ...fields })
    } finally {
      await this.#call('closeSession', { session })
    }
  }

  async #call<Reply>(method: UnaryMethod, request: object): Promise<Reply> {
    const nodes = this.#nodes
    await nodes.time.until('a leader', TIMEOUT_MS, () => nodes.leader !== undefined)
    const reply = nodes.clients.call(this.#process, addressOf(nodes.leader!), method, request, TIMEOUT_MS)
    return (await nodes.time.untilSettled(method, 2 * TIMEOUT_MS, reply)) as Reply
  }
}
