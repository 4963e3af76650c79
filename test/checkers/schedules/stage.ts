import assert from 'node:assert/strict'
import { checkMachine } from '../../../src/machine/inspection/invariants.js'
import type { ScheduleState } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { OperatedCluster } from '../../../src/testing/operated-cluster.js'
import { Random } from '../../../src/testing/simulated/random.js'
import { wholeMachine } from '../../support/suites/whole-machine.js'
import { JobHistory, SharedHistory } from './history.js'
import { JobHost } from './job-host.js'
import { drawJob } from './jobs.js'
import { lineText } from './record.js'
import { HOUR, MINUTE, SECOND, timeText } from './spans.js'

export interface StoryOptions {
  readonly seed: number
  readonly level: number
  /** Gets each line of the trace. */
  readonly print?: ((line: string) => void) | undefined
}

const MONDAY_MS = Date.UTC(2027, 1, 1)
const LOOK_MS = 20 * SECOND

/** The cluster, the hosts and the jobs of one seed. While time passes, an operator reads the schedules three times a minute. */
export class Stage {
  readonly random: Random
  readonly cluster: OperatedCluster
  readonly shared: SharedHistory
  readonly jobs: readonly JobHistory[]
  readonly hosts = new Set<JobHost>()
  /** The application runs on this many hosts, unless something is wrong. */
  readonly hostCount: number
  #startedHosts = 0

  constructor(readonly options: StoryOptions) {
    const { seed, level } = options
    const random = new Random(seed, 1)
    const startMs = MONDAY_MS + 3 * HOUR - random.integer(MINUTE, 30 * MINUTE)
    this.random = random
    this.cluster = new OperatedCluster({ seed, level, startMs, nodes: seed % 5 === 0 ? 3 : 1 })
    this.shared = new SharedHistory(random.pick([10, 30, 60, 60]) * SECOND)
    this.jobs = ['backup', 'payout', 'report'].map(
      (name) => new JobHistory(drawJob(name, random), this.shared),
    )
    this.hostCount = random.pick([1, 2, 2])
  }

  get nowMs(): number {
    return this.cluster.nowMs
  }

  trace(subject: string, text: string): void {
    this.options.print?.(`${timeText(this.nowMs)}  ${subject.padEnd(8)} ${text}`)
  }

  async startHost(): Promise<void> {
    const label = `host-${++this.#startedHosts}`
    this.hosts.add(new JobHost(this, label, await this.cluster.connect(label, this.shared.ttlMs)))
    await this.pass(SECOND)
  }

  async startMissingHosts(): Promise<void> {
    while (this.hosts.size < this.hostCount) await this.startHost()
  }

  /** Lets time pass, but not beyond the first look at which `isOver`. */
  async pass(ms: number, isOver: () => boolean = () => false): Promise<void> {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs && !isOver();) {
      await this.cluster.time.pass(Math.min(LOOK_MS, endMs - this.nowMs))
      if (this.cluster.nodes.hasMajority) await this.#look()
    }
  }

  async #look(): Promise<void> {
    for (const state of await this.cluster.operator.schedules()) {
      const { sights } = this.jobs.find(({ plan }) => plan.name === state.name)!
      if (this.options.print !== undefined) this.#traceNews(sights.at(-1)?.state, state)
      sights.push({ atMs: this.nowMs, state })
    }
    for (const machine of this.cluster.nodes.machines) {
      assert.equal(machine.level, this.options.level)
      checkMachine(wholeMachine(machine))
    }
  }

  #traceNews(before: ScheduleState | undefined, state: ScheduleState): void {
    const known = new Set(before?.runs.map(lineText))
    for (const line of state.runs.map(lineText).toReversed())
      if (!known.has(line)) this.trace(state.name, `record: ${line}`)
    if (before === undefined || stateText(before) !== stateText(state))
      this.trace(state.name, `state: ${stateText(state)}`)
  }
}

function stateText(state: ScheduleState): string {
  return (['failed', 'overdue', 'paused'] as const).filter((flag) => state[flag]).join(', ') || 'fine'
}
