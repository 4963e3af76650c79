import { callSafely } from '../call-safely.js'
import { ConnectError, KeeperClosedError } from '../errors.js'

/** The callbacks of a subscription. */
export interface Subscriber<T> {
  readonly onNext: (item: T) => void
  /** Called if the cluster refuses the watch. No more items follow. Outages go to `onOutage` instead. */
  readonly onError: (error: unknown) => void
}

/**
 * Passes each item to the subscriber until the returned function is called. A watch that cannot begin during
 * an outage is tried again.
 */
export function subscribe<T>(
  iterate: (signal: AbortSignal) => AsyncIterable<T>,
  { onNext, onError }: Subscriber<T>,
  onOutage: (error: ConnectError) => void,
): () => void {
  const stopping = new AbortController()
  const run = async (): Promise<void> => {
    for await (const item of iterate(stopping.signal)) {
      if (stopping.signal.aborted) return
      callSafely(() => onNext(item))
    }
  }
  const onFailed = (error: unknown): void => {
    if (stopping.signal.aborted || error instanceof KeeperClosedError) return
    if (!(error instanceof ConnectError)) return callSafely(() => onError(error))
    callSafely(() => onOutage(error))
    run().catch(onFailed)
  }
  run().catch(onFailed)
  return () => stopping.abort()
}
