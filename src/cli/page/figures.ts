import { useRef } from 'preact/hooks'
import { type Counters, countersIn, figuresBetween, type LockReading } from '../printing/lock-figures.js'
import { HISTORY_MS } from './claim-history.js'
import { useLive } from './live.js'
import type { Nodes } from './nodes.js'

const STORAGE_KEY = 'lockkeeper-figures'
/** Each figure is computed over this many seconds, because one second's 99th percentile is mostly noise. */
const WINDOW_S = 5
const HIDDEN_EVERY_MS = 10_000

/**
 * Returns the lock statistics of the last minutes. They survive a reload, and polling continues while the
 * page is hidden.
 */
export function useFigures(nodes: Nodes): readonly LockReading[] {
  const recent = useRef<{ readonly url: string; readonly counters: readonly Counters[] }>(undefined)
  const readings = useRef<readonly LockReading[]>(undefined)
  readings.current ??= stored()
  const read = async (): Promise<void> => {
    const { url, text } = await nodes.metrics()
    const now = countersIn(text, Date.now() / 1_000)
    // Start over if another node replied, because counters of different nodes can't be compared.
    const before = recent.current?.url === url ? recent.current.counters : []
    const figures = before[0] && figuresBetween(before[0], now)
    const kept = figures === undefined ? [] : before.filter(({ atS }) => atS > now.atS - WINDOW_S + 1)
    recent.current = { url, counters: [...kept, now] }
    if (figures === undefined) return
    readings.current = [...readings.current!, figures].filter(isRecent)
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify(readings.current))
  }
  useLive(read, 'metrics', HIDDEN_EVERY_MS)
  return readings.current
}

function stored(): LockReading[] {
  return (JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? '[]') as LockReading[]).filter(isRecent)
}

function isRecent({ atS }: LockReading): boolean {
  return atS * 1_000 > Date.now() - HISTORY_MS
}
