export const TICK_STEPS_S = [5, 10, 15, 30, 60, 120, 300]

/** Returns the axis label for this many seconds ago: 'now', '−30s', '−2m', '−1m 30s'. */
export function tickText(agoS: number): string {
  if (agoS === 0) return 'now'
  const parts = [agoS >= 60 ? `${Math.floor(agoS / 60)}m` : '', agoS % 60 === 0 ? '' : `${agoS % 60}s`]
  return `−${parts.join(' ').trim()}`
}
