/** Hosts with the client of the previous release and with today's share a job. They run in virtual time, so a host can be killed at any moment. */
import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import * as today from '../../../src/client/index.js'
import { pause } from '../../../src/platform/pause.js'
import { ClientHost } from '../../../src/testing/client-host.js'
import { addressOf } from '../../../src/testing/simulated/client-network.js'
import { Random } from '../../../src/testing/simulated/random.js'
import { TestNodes } from '../../../src/testing/test-nodes.js'
import { VirtualTime } from '../../../src/testing/virtual-time.js'
import { fullTest } from '../../support/full-run.js'
import { needsCommit, ReleasedBuild } from '../../support/harness/released-build.js'

/** The last release whose client ran schedules itself. */
const RELEASE_0_10 = '728dd8bc'
const FIRST_MS = Date.UTC(2030, 0, 1)
const PERIOD_MS = 60_000
const WORK_MS = 5_000
const TTL_MS = 10_000
/** Each step starts a host of this version, and kills the oldest one: a deployment, and then its rollback. */
const STEPS = ['new', 'new', 'old', 'old'] as const
/** When a host is killed, in ms after the time of a run. The small ones lie between the requests with which a run begins. */
const MOMENTS = {
  'during a run': 2_000,
  'between two runs': 30_000,
  'just before a run': PERIOD_MS - 2_000,
  ...Object.fromEntries([0.2, 0.5, 1, 2, 4].map((ms) => [`${ms} ms after a run is due`, PERIOD_MS + ms])),
}

type Version = 'old' | 'new'
type SharedJobKind = 'cron' | 'every' | 'cronTask'

/** One node, and the hosts of one job. */
class SharedJob {
  readonly runs: { version: Version; atMs: number; dueMs: number | undefined }[] = []
  readonly errors: Error[] = []
  readonly hosts: ClientHost[] = []
  readonly #time = new VirtualTime()
  readonly #nodes = new TestNodes(1, this.#time, new Random(1), () => Math.floor(this.nowMs), false)
  #hostCount = 0

  constructor(
    readonly kind: SharedJobKind,
    readonly clients: Record<Version, typeof today>,
  ) {}

  get nowMs(): number {
    return FIRST_MS + this.#time.world.nowMs
  }

  async start(): Promise<void> {
    await this.#nodes.start()
    await this.#time.until('a leader', PERIOD_MS, () => this.#nodes.leader !== undefined)
  }

  passUntil(atMs: number): Promise<unknown> {
    return this.#time.pass(Math.max(0, atMs - this.nowMs))
  }

  async addHost(version: Version): Promise<void> {
    const client = this.clients[version]
    const host = new ClientHost(`host-${++this.#hostCount}`, this.#nodes)
    const { clock } = host.ports
    const ports = { ...host.ports, wallMs: this.#nodes.wallMs }
    const connecting = client.connectWith(ports, [addressOf(1)], { ttlMs: TTL_MS })
    const keeper = await this.#time.untilSettled('a connection', PERIOD_MS, connecting)
    this.hosts.push(host)
    const onError = (error: unknown): void => void this.errors.push(error as Error)
    const work = (due?: Date): Promise<void> => {
      this.runs.push({ version, atMs: this.nowMs, dueMs: due?.getTime() })
      return pause(clock, WORK_MS)
    }
    if (this.kind !== 'cronTask') {
      const times = this.kind === 'cron' ? { cron: '* * * * *' } : ({ every: '1m' } as const)
      return void keeper.schedule('job', { ...times, onError }, ({ due }) => work(due))
    }
    const task = client.cronTask(keeper, 'job', { atLeast: '30s' }, () => work())
    // The clock of every second host is behind by more than a run takes.
    const lateMs = this.#hostCount % 2 === 0 ? 2 * WORK_MS : 0
    const plan = (dueMs: number): void =>
      void clock.after(dueMs + lateMs - this.nowMs, () => {
        task().catch(onError)
        plan(dueMs + PERIOD_MS)
      })
    plan(Math.ceil(this.nowMs / PERIOD_MS) * PERIOD_MS)
  }

  killOldest(): void {
    const host = this.hosts.shift()!
    host.cutOff()
    host.freeze()
  }

  [Symbol.dispose](): void {
    this.#time.stop(new Error('the test has ended'))
  }
}

describe('hosts of 0.10.0 and new ones', { skip: needsCommit(RELEASE_0_10), timeout: 300_000 }, () => {
  let released: ReleasedBuild
  before(async () => {
    released = await ReleasedBuild.of(RELEASE_0_10)
  })
  after(() => released?.[Symbol.asyncDispose]())

  async function deployAndRollBack(job: SharedJob, momentMs: number): Promise<void> {
    await job.start()
    await job.addHost('old')
    await job.addHost('old')
    const nextRun = async (): Promise<number> => {
      const count = job.runs.length
      for (let k = 0; job.runs.length === count; k++) {
        assert.ok(k < 4 * 60, 'the job has stopped')
        await job.passUntil(job.nowMs + 1_000)
      }
      const { atMs } = job.runs.at(-1)!
      return job.kind === 'every' ? atMs : atMs - (atMs % PERIOD_MS)
    }
    await nextRun()
    for (const version of STEPS) {
      await job.addHost(version)
      await job.passUntil((await nextRun()) + momentMs)
      job.killOldest()
      await nextRun()
      await nextRun()
    }
  }

  for (const kind of ['cron', 'every', 'cronTask'] as const)
    for (const [moment, momentMs] of Object.entries(MOMENTS))
      (kind === 'cron' && moment === 'during a run' ? it : fullTest)(
        `share a job with ${kind} through a deployment and its rollback, if hosts are killed ${moment}`,
        async () => {
          using job = new SharedJob(kind, { old: await released.client(), new: today })
          await deployAndRollBack(job, momentMs)
          const { runs, errors } = job
          const story = JSON.stringify([
            runs.map((run) => [run.version, run.atMs - FIRST_MS]),
            errors.map(String),
          ])
          const versions = runs.map(({ version }) => version)
          assert.ok(versions[0] === 'old' && versions.includes('new') && versions.at(-1) === 'old', story)
          // A host may die after its run has begun in the cluster, and before it has heard that.
          const mayMissGrant = momentMs > PERIOD_MS
          for (const [k, run] of runs.slice(1).entries()) {
            const earlier = runs[k]!
            if (kind === 'every') {
              // The lock delay that a dead host leaves is a period.
              const lateMs = moment === 'between two runs' ? 1_000 : PERIOD_MS + 2 * TTL_MS
              const gapMs = run.atMs - earlier.atMs
              assert.ok(gapMs > PERIOD_MS - 10 && gapMs < PERIOD_MS + lateMs, story)
              continue
            }
            const [from, to] = [earlier, run].map(({ dueMs, atMs }) =>
              Math.floor((dueMs ?? atMs) / PERIOD_MS),
            )
            const between = new Date((from! + 1) * PERIOD_MS).toISOString()
            const isReported = errors.some(
              ({ name, message }) => name === 'NoResultError' && message.includes(between),
            )
            const isExcused = mayMissGrant && (kind === 'cronTask' || isReported)
            assert.ok(to === from! + 1 || (isExcused && to === from! + 2), story)
          }
        },
      )
})
