import { durationText } from '../time/durations.js'

/** A report that something is stuck: a name is not granted, or work does not start or end (P13). */
export interface TroubleReport {
  /** More topics may be added. */
  readonly topic:
    | 'longWait'
    | 'selfWait'
    | 'outlivedLock'
    | 'stillStopping'
    | 'unreleased'
    | 'maxHold'
    | 'failingCampaign'
    | 'failingMembership'
    | 'failingWatch'
    | 'skippedRun'
    | 'noThread'
  readonly names: readonly string[]
  readonly message: string
}

/** Without a logger, reports on these topics become process warnings with these codes. */
export const WARNING_CODES: { readonly [Topic in TroubleReport['topic']]?: string } = {
  selfWait: 'LOCKKEEPER_WAITS_FOR_ITSELF',
  outlivedLock: 'LOCKKEEPER_WORK_OUTLIVES_LOCK',
  unreleased: 'LOCKKEEPER_NOT_RELEASED',
  noThread: 'LOCKKEEPER_NO_THREAD',
  failingWatch: 'LOCKKEEPER_WATCH_KEEPS_FAILING',
}

export function troubleReport(
  topic: TroubleReport['topic'],
  names: readonly string[],
  message: string,
): TroubleReport {
  return { topic, names, message }
}

/** Rounds a duration for a message: '350ms', '14s', '20m', '5h'. */
export function roughly(ms: number): string {
  const unitMs = [3_600_000, 60_000, 1_000].find((size) => ms >= 2 * size) ?? 1
  return durationText(Math.round(ms / unitMs) * unitMs)
}
