import { once } from 'node:events'
import { AnySignal } from '../any-signal.js'
import { assertKnown } from '../known-options.js'
import { runInLockContext } from '../lock-context.js'
import type { ScheduledRun, ScheduleOptions } from '../primitives/schedule.js'

/** As for `keeper.schedule()`. Without `onError`, errors go to the logger of Nest. */
export type ScheduledOptions = Partial<ScheduleOptions>

export interface ElectedOptions extends Pick<ScheduledOptions, 'label' | 'onError'> {
  /** What others see in `keeper.election(name).leader()`, such as the address of this instance. */
  readonly value?: string
}

type JobMethod = (run: ScheduledRun) => unknown

/** What the module runs for a decorated method. */
export interface DeclaredJob {
  readonly name: string
  readonly options: ScheduledOptions
  readonly work: (method: JobMethod, run: ScheduledRun, shutdown: AbortSignal) => unknown
}

const JOBS = 'lockkeeper:jobs'

/** Calls the method on one instance of the application, once per period or at each time of `cron`, with its `ScheduledRun`. */
export function Scheduled(name: string, options: ScheduledOptions): MethodDecorator {
  return declare({ name, options, work: (method, run) => method(run) })
}

/**
 * Calls the method each time this instance becomes the leader, with a `CurrentLock`. Its `signal` is aborted when the leadership is lost, and
 * at shutdown: the method must end then. The instance keeps leading after the method has returned. If the method throws, the instance
 * resigns, and campaigns again.
 */
export function Elected(name: string, options: ElectedOptions = {}): MethodDecorator {
  assertKnown(options, { value: true, label: true, onError: true })
  const { value = '', ...others } = options
  // A term is a run without an end. The period limits a method that keeps failing to one attempt per second.
  return declare({ name, options: { ...others, data: value, every: '1s', whenLate: 'queue' }, work: lead })
}

export function jobsOf(method: object): readonly DeclaredJob[] {
  return Reflect.getMetadata(JOBS, method) ?? []
}

function declare(job: DeclaredJob): MethodDecorator {
  return (_prototype, _key, { value }) => Reflect.defineMetadata(JOBS, [...jobsOf(value!), job], value!)
}

async function lead(method: JobMethod, run: ScheduledRun, shutdown: AbortSignal): Promise<void> {
  const failed = new AbortController()
  using term = new AnySignal(run.signal, shutdown, failed.signal)
  const { signal } = term
  try {
    await runInLockContext({ ...run, signal }, method)
    if (!signal.aborted) await once(signal, 'abort')
  } catch (error) {
    // The functions of Node.js wrap the reason of a signal.
    if (signal.aborted && [error, (error as Error | undefined)?.cause].includes(signal.reason)) return
    // Stops what the method has started, before another instance leads.
    failed.abort(error)
    throw error
  }
}
