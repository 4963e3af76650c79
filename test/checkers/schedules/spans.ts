export const SECOND = 1_000
export const MINUTE = 60 * SECOND
export const HOUR = 60 * MINUTE

/** A stretch of true time, in ms since 1970. Its end is infinite while it lasts. */
export interface TimeSpan {
  readonly fromMs: number
  toMs: number
}

export function span(fromMs: number, toMs = Number.POSITIVE_INFINITY): TimeSpan {
  return { fromMs, toMs }
}

export function touches(spans: readonly TimeSpan[], fromMs: number, toMs = fromMs): boolean {
  return spans.some((each) => each.fromMs <= toMs && fromMs <= each.toMs)
}

/** The parts of `whole` that none of `spans` covers, in order. */
export function gapsIn(whole: TimeSpan, spans: readonly TimeSpan[]): TimeSpan[] {
  const gaps: TimeSpan[] = []
  let atMs = whole.fromMs
  for (const { fromMs, toMs } of spans.toSorted((a, b) => a.fromMs - b.fromMs)) {
    if (fromMs >= whole.toMs) break
    if (fromMs > atMs) gaps.push(span(atMs, fromMs))
    atMs = Math.max(atMs, toMs)
  }
  return atMs < whole.toMs ? [...gaps, span(atMs, whole.toMs)] : gaps
}

export function timeText(ms: number | undefined): string {
  return ms === undefined || !Number.isFinite(ms) ? 'none' : new Date(ms).toISOString().slice(11, 23)
}
