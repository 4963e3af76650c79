import { Logger } from '@nestjs/common'
import { untilAborted } from '../../platform/pause.js'
import type { CurrentLock } from '../handles/lock-context.js'
import type { Keeper } from '../keeper.js'
import { assertKnown } from '../known-options.js'
import type { ScheduleOptions } from '../primitives/schedules/schedule.js'
import { runAsJob } from './lent-lock.js'

/** The options of `keeper.schedule()`. Without `onError`, errors go to Nest's logger. */
export type ScheduledOptions = Partial<ScheduleOptions>

export interface ElectedOptions extends Pick<ScheduledOptions, 'label' | 'onError'> {
  /** What others see in `keeper.election(name).leader()`, such as the address of this instance. */
  readonly value?: string
}

/** Starts the job of a decorated method. `stop()` resolves when the call in progress has ended. */
type StartJob = (
  keeper: Keeper,
  method: (lock: CurrentLock) => unknown,
  log: (error: unknown) => void,
) => RunningJob

export interface RunningJob {
  stop(): Promise<void>
}

const JOBS = 'lockkeeper:jobs'

/**
 * Calls the method on one instance of the application, once per period or at each time of `cron`, with its
 * `ScheduledRun`.
 */
export function Scheduled(name: string, options: ScheduledOptions): MethodDecorator {
  return declare((keeper, method, log) =>
    keeper.schedule(name, { ...options, onError: options.onError ?? log }, (run) =>
      runAsJob(keeper, run, method),
    ),
  )
}

/**
 * Calls the method each time this instance becomes the leader, with a `CurrentLock`. Its `signal` is aborted
 * when the leadership is lost, and at shutdown: the method must end then. The instance keeps leading after
 * the method has returned. If the method throws, the instance resigns, and campaigns again.
 */
export function Elected(name: string, options: ElectedOptions = {}): MethodDecorator {
  assertKnown(options, { value: true, label: true, onError: true })
  return declare((keeper, method, log) => {
    const shutdown = new AbortController()
    const { onError = log } = options
    const serve = async (lock: CurrentLock): Promise<void> => {
      await method(lock)
      await untilAborted(lock.signal)
    }
    const ended = keeper
      .election(name)
      .lead((term) => runAsJob(keeper, term, serve), { ...options, onError, signal: shutdown.signal })
      .catch(log)
    return {
      stop: () => {
        shutdown.abort()
        return ended
      },
    }
  })
}

/**
 * Returns the jobs of an object by method name, including inherited jobs. Warns about jobs that an override
 * has disabled.
 */
export function jobsOf(instance: object): ReadonlyMap<string | symbol, readonly StartJob[]> {
  const jobs = new Map<string | symbol, readonly StartJob[]>()
  for (let owner = Object.getPrototypeOf(instance); owner !== null; owner = Object.getPrototypeOf(owner))
    for (const key of Reflect.ownKeys(owner)) {
      const declared = declaredAt(owner, key)
      if (!jobs.has(key)) jobs.set(key, declared)
      else if (declared.length > 0 && jobs.get(key)?.length === 0)
        warn(
          instance.constructor.name,
          key,
          'it overrides the method that has the decorator; repeat that here',
        )
    }
  return jobs
}

/**
 * Records the job under the method's name, because another decorator may replace the function. Also records
 * it on the function, because a mixin may copy that to another class.
 */
function declare(job: StartJob): MethodDecorator {
  return (owner, key, { value }) => {
    if (typeof owner === 'function') warn(owner.name, key, 'it is static; make it a method of a provider')
    const jobs = [...(Reflect.getOwnMetadata(JOBS, owner, key) ?? []), job]
    Reflect.defineMetadata(JOBS, jobs, owner, key)
    if (typeof value === 'function') Reflect.defineMetadata(JOBS, jobs, value)
  }
}

function declaredAt(owner: object, key: string | symbol): readonly StartJob[] {
  const method: unknown = Object.getOwnPropertyDescriptor(owner, key)?.value
  const copied = typeof method === 'function' ? Reflect.getOwnMetadata(JOBS, method) : undefined
  return Reflect.getOwnMetadata(JOBS, owner, key) ?? copied ?? []
}

function warn(className: string, key: string | symbol, reason: string): void {
  new Logger('Lockkeeper').warn(
    `${className}.${String(key)}() does not run as @Scheduled or @Elected: ${reason}`,
  )
}
