import { useEffect, useState } from 'preact/hooks'

/** The last value that was read, and the error if the latest read failed. */
export interface Live<Value> {
  readonly value: Value | undefined
  readonly problem: unknown
  /** When the read of `value` began. */
  readonly readAt: Date | undefined
}

const NOTHING = { value: undefined, problem: undefined, readAt: undefined } as const
const EVERY_MS = 1_000
/** At most this share of the time is spent reading the cluster, because there may be thousands of locks. */
const READING_SHARE = 1 / 5
/**
 * The fastest of this many reads counts as a read's cost, because a slow one may have waited for the network
 * or an election.
 */
const READS_COMPARED = 3

const changes = new EventTarget()

/** Makes every view read again at once, discarding reads in progress, which may predate an intervention. */
export function readAgain(): void {
  changes.dispatchEvent(new Event('change'))
}

/**
 * Calls `read` about every second while the page is visible, and at once when `key` changes. A hidden page
 * reads every `hiddenEveryMs`.
 */
export function useLive<Value>(
  read: () => Promise<Value>,
  key: string,
  hiddenEveryMs = Number.POSITIVE_INFINITY,
): Live<Value> {
  const [live, setLive] = useState<Live<Value> & { readonly key: string }>()
  const [round, setRound] = useState(0)
  useEffect(() => {
    const next = (): void => setRound((last) => last + 1)
    changes.addEventListener('change', next)
    return () => changes.removeEventListener('change', next)
  }, [])
  useEffect(() => {
    let isOver = false
    let timer: ReturnType<typeof setTimeout> | undefined
    let lastBegan = 0
    let durationsMs = new Array<number>(READS_COMPARED).fill(0)
    const refresh = async (): Promise<void> => {
      const began = performance.now()
      let pauseMs = EVERY_MS
      if (!document.hidden || began - lastBegan >= hiddenEveryMs) {
        lastBegan = began
        const readAt = new Date()
        const next = await read().then(
          (value) => ({ value, problem: undefined, readAt }),
          (problem: unknown) => ({ problem }),
        )
        if (isOver) return
        // After an error, keep showing the last value.
        setLive((last) => ({ ...(last?.key === key ? last : NOTHING), ...next, key }))
        // A failed read counts as 0, because its time was spent waiting, not loading the cluster.
        durationsMs = [...durationsMs.slice(1), 'value' in next ? performance.now() - began : 0]
        pauseMs = Math.max(pauseMs, Math.min(...durationsMs) / READING_SHARE)
      }
      timer = setTimeout(refresh, pauseMs)
    }
    void refresh()
    return () => {
      isOver = true
      clearTimeout(timer)
    }
  }, [key, round])
  return live?.key === key ? live : NOTHING
}
