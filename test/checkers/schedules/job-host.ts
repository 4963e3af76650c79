import {
  type Keeper,
  NotDoneError,
  type ScheduledRun,
  ScheduleOverrunError,
} from '../../../src/client/index.js'
import { DEPLOYMENT_TIMES } from '../../../src/client/shutdown/close-options.js'
import type { ClientHost } from '../../../src/testing/client-host.js'
import type { OperatedCluster } from '../../../src/testing/operated-cluster.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import type { JobHistory, NotedOffer, NotedRun } from './history.js'
import { type JobTiming, optionsOf, timingText } from './jobs.js'
import { span, timeText } from './spans.js'

/** The part of the stage that a host uses. */
interface HostSurroundings {
  readonly cluster: OperatedCluster
  readonly random: Random
  readonly jobs: readonly JobHistory[]
  readonly hosts: Set<JobHost>
  readonly nowMs: number
  trace(subject: string, text: string): void
}

/** A process of the application. It schedules all jobs, which note in their histories what they do. */
export class JobHost {
  readonly #stage: HostSurroundings
  readonly #keeper: Keeper
  readonly #host: ClientHost
  readonly #offers: NotedOffer[] = []
  readonly #running = new Map<NotedRun, JobHistory>()

  constructor(
    stage: HostSurroundings,
    readonly label: string,
    { keeper, host }: { keeper: Keeper; host: ClientHost },
  ) {
    this.#stage = stage
    this.#keeper = keeper
    this.#host = host
    for (const job of stage.jobs) this.#schedule(job)
  }

  /** Does what `releaseOnShutdown` does at a SIGTERM, and then ends the process. */
  async shutDown(): Promise<void> {
    this.#stage.trace(this.label, 'shuts down')
    this.#endOffers()
    await this.#stage.cluster.settled(this.#keeper.close(DEPLOYMENT_TIMES))
    this.kill()
  }

  kill(): void {
    this.#stage.trace(this.label, 'is gone')
    this.#endOffers()
    this.#host.kill()
    for (const run of this.#running.keys()) this.#end(run, 'died')
    this.#stage.hosts.delete(this)
  }

  #endOffers(): void {
    for (const offer of this.#offers.splice(0)) offer.toMs = this.#stage.nowMs
  }

  #schedule(job: JobHistory): void {
    const { name, timing } = job.plan
    const offer = { ...span(this.#stage.nowMs), timing }
    job.offers.push(offer)
    this.#offers.push(offer)
    this.#stage.trace(name, `${this.label} offers ${timingText(timing)}`)
    const onError = (error: unknown): void => {
      const isRepeated =
        (error as Error).name === 'ConnectError' && job.errors.at(-1)?.error.name === 'ConnectError'
      job.errors.push({ atMs: this.#stage.nowMs, error: error as Error })
      if (!isRepeated) this.#stage.trace(name, `onError of ${this.label}: ${error}`)
    }
    this.#keeper.schedule(name, { ...optionsOf(job.plan), onError }, (run) => this.#work(job, timing, run))
  }

  #work(job: JobHistory, timing: JobTiming, { token, due, signal }: ScheduledRun): Promise<void> {
    const { random, nowMs } = this.#stage
    const { name, next, takesMs, failsShare, atAbort } = job.plan
    const dueMs = due?.getTime()
    const run: NotedRun = {
      ...span(nowMs),
      host: this.label,
      token,
      dueMs,
      timing,
      end: undefined,
      abort: undefined,
    }
    job.plan.next = undefined
    job.runs.push(run)
    this.#running.set(run, job)
    this.#stage.trace(name, `run ${token} for ${timeText(dueMs)} begins on ${this.label}`)
    return new Promise((resolve, reject) => {
      const end = (how: NotedRun['end'], error?: unknown): void => {
        this.#end(run, how)
        if (error === undefined) resolve()
        else reject(error)
      }
      signal.addEventListener('abort', () => {
        if (run.end !== undefined) return
        run.abort = { atMs: this.#stage.nowMs, isOverrun: signal.reason instanceof ScheduleOverrunError }
        this.#stage.trace(name, `run ${token} is aborted: ${signal.reason}`)
        if (next === 'hangs' || atAbort === 'goes on') return
        if (atAbort === 'gives up' || run.abort.isOverrun) end('gave up', signal.reason)
        else end('declared not done', new NotDoneError('the job has rolled back'))
      })
      if (next === 'hangs') return
      const fails = next === 'fails' || random.chance(failsShare)
      this.#host.ports.clock.after(random.between(0.5, 1) * takesMs, () =>
        fails ? end('threw', new Error('the job has failed')) : end('returned'),
      )
    })
  }

  #end(run: NotedRun, how: NotedRun['end']): void {
    const job = this.#running.get(run)
    if (job === undefined) return
    this.#running.delete(run)
    run.end = how
    run.toMs = this.#stage.nowMs
    this.#stage.trace(job.plan.name, `run ${run.token} ${how}`)
  }
}
