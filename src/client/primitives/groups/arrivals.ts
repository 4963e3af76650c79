import { LockTimeoutError, quote, RefusedError } from '../../errors.js'
import type { WaitOptions } from '../../handles/wait-options.js'
import { toWholeMs } from '../../options.js'
import { roughly, troubleReport } from '../../reports/report.js'
import { AnySignal } from '../../time/any-signal.js'
import { atGrowingIntervals } from '../../time/cadence.js'
import type { ClientContext } from '../context.js'
import { allMembers, Group } from './group.js'
import { ParticipantCount } from './participants.js'

export type ArrivalOptions = Pick<WaitOptions, 'waitMs' | 'signal'>

/**
 * Resolves when the group has `count` participants. Calls and awaits `onWatching` once the watch has begun.
 * Rejects as `CountDown.wait()` does, or with the error of `onWatching`.
 */
export async function untilArrived(
  context: ClientContext,
  name: string,
  count: number,
  { waitMs, signal }: ArrivalOptions,
  onWatching: () => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  const late = new AbortController()
  const limitMs = waitMs === undefined ? undefined : toWholeMs('waitMs', waitMs)
  const timer = limitMs === undefined ? undefined : context.clock.after(limitMs, () => late.abort())
  using over = new AnySignal(late.signal, signal)
  let arrived: ParticipantCount | undefined
  let outage: Error | undefined
  using _reports = atGrowingIntervals(context.clock, context.ttlMs, (waitedMs) => {
    const cause =
      outage === undefined && arrived !== undefined
        ? `${arrived.count} of ${count} members have arrived`
        : `the cluster does not reply: ${outage?.message ?? 'the watch has not begun'}`
    outage = undefined
    context.report(
      troubleReport(
        'longWait',
        [name],
        `still waiting for ${quote([name])} after ${roughly(waitedMs)}: ${cause}`,
      ),
    )
  })
  const onOutage = (error: Error): void => {
    outage = error
  }
  try {
    for await (const event of context.watch(name, { signal: over.signal, onOutage })) {
      outage = undefined
      const isFirst = arrived === undefined
      if (event.kind === 'state') {
        const { members, memberCount } = event.state
        const isWhole = members.length === memberCount
        const all = isWhole ? members : await allMembers(new Group(context, name), over.signal, onOutage)
        arrived = new ParticipantCount(all, memberCount)
      } else if (event.claim.mode === 'member') {
        if (event.kind === 'granted') arrived!.add(event.claim)
        if (event.kind === 'left') arrived!.remove(event.claim)
      }
      if (isFirst) await onWatching()
      if (arrived!.count >= count) return
      if (event.kind === 'state' && event.gap) throw new RefusedError('CONFLICT', missed(name))
    }
  } catch (error) {
    throw late.signal.aborted ? new LockTimeoutError([name], limitMs!) : error
  } finally {
    timer?.cancel()
  }
}

export function assertSize(what: string, size: number): void {
  if (Number.isSafeInteger(size) && size > 0) return
  throw new RefusedError('INVALID', `${what} is ${size}; give a whole number, 1 or more`)
}

function missed(name: string): string {
  return `changes of '${name}' were missed, and all may have been there meanwhile; wait again, or list the members`
}
