import { useEffect, useState } from 'preact/hooks'
import { formatDuration } from '../../printing/durations.js'
import { readAgain } from '../live.js'
import { Badge } from './marks.js'

const OLD_MS = 4_000
const TICK_MS = 500

/** When each part of the present view was read. */
const readTimes = new Set<Date>()

/** Counts this time in the age of the page, for as long as the caller is shown. */
export function useInAge(readAt: Date | undefined): void {
  useEffect(() => {
    if (readAt === undefined) return undefined
    readTimes.add(readAt)
    return () => void readTimes.delete(readAt)
  }, [readAt])
}

/** Says how old the page is, whether its reads fail, hang, or are spaced because there are many names. */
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
