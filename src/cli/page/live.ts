import { useEffect, useState } from 'preact/hooks'

/** What was read last, and why nothing newer could be read. */
export interface Live<Value> {
  readonly value: Value | undefined
  readonly problem: unknown
  /** When `value` was read. */
  readonly readAt: Date | undefined
}

const NOTHING = { value: undefined, problem: undefined, readAt: undefined } as const
const EVERY_MS = 1_000
/** Of the time, the part in which the cluster is read: there may be thousands of locks. */
const READING_SHARE = 1 / 5

/** Reads every second while the page is visible, and at once when `key` changes. A hidden page reads every `hiddenEveryMs`. */
export function useLive<Value>(
  read: () => Promise<Value>,
  key: string,
  hiddenEveryMs = Number.POSITIVE_INFINITY,
): Live<Value> {
  const [live, setLive] = useState<Live<Value> & { readonly key: string }>()
  useEffect(() => {
    let isOver = false
    let timer: ReturnType<typeof setTimeout> | undefined
    let lastBegan = 0
    const refresh = async (): Promise<void> => {
      const began = performance.now()
      if (!document.hidden || began - lastBegan >= hiddenEveryMs) {
        lastBegan = began
        const next = await read().then(
          (value) => ({ value, problem: undefined, readAt: new Date() }),
          (problem: unknown) => ({ problem }),
        )
        if (isOver) return
        // A problem hides nothing that was read before.
        setLive((last) => ({ ...(last?.key === key ? last : NOTHING), ...next, key }))
      }
      timer = setTimeout(refresh, Math.max(EVERY_MS, (performance.now() - began) / READING_SHARE))
    }
    void refresh()
    return () => {
      isOver = true
      clearTimeout(timer)
    }
  }, [key])
  return live?.key === key ? live : NOTHING
}
