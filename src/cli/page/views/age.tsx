import { useEffect, useState } from 'preact/hooks'
import { formatDuration } from '../../printing/durations.js'
import { readAgain } from '../live.js'
import { Badge } from './marks.js'

const OLD_MS = 4_000
const TICK_MS = 500

/** When each part of the current view was read. */
const readTimes = new Set<Date>()

/** Includes `readAt` in the page's age while the calling component is mounted. */
export function useInAge(readAt: Date | undefined): void {
  useEffect(() => {
    if (readAt === undefined) return undefined
    readTimes.add(readAt)
    return () => void readTimes.delete(readAt)
  }, [readAt])
}

/** Shows a notice when the page's data is stale, whether reads fail, hang or are throttled. */
export function Age() {
  const [ageMs, setAgeMs] = useState(0)
  useEffect(() => {
    const tick = (): void => {
      const oldestMs = Math.max(0, ...Array.from(readTimes, (readAt) => Date.now() - readAt.getTime()))
      setAgeMs(oldestMs < OLD_MS ? 0 : oldestMs)
    }
    const timer = setInterval(tick, TICK_MS)
    return () => clearInterval(timer)
  }, [])
  if (ageMs === 0) return null
  return (
    <div class="age">
      <p role="timer">
        <Badge of={{ text: `This page was read ${formatDuration(ageMs)} ago`, tone: 'warning' }} />
      </p>
      <button type="button" onClick={readAgain}>
        Refresh
      </button>
    </div>
  )
}
