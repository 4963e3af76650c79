interface AbortListeners {
  readonly all: Set<() => void>
  readonly callAll: () => void
}

const bySignal = new WeakMap<AbortSignal, AbortListeners>()

/**
 * Calls `listener`, which must not throw, when the signal is aborted. Returns a function that unregisters it.
 * All listeners share one event listener, because `AbortSignal` takes linear time to add or remove one.
 */
export function onAbort(signal: AbortSignal, listener: () => void): () => void {
  const listeners = bySignal.get(signal) ?? listenTo(signal)
  listeners.all.add(listener)
  return () => {
    if (!listeners.all.delete(listener) || listeners.all.size > 0) return
    bySignal.delete(signal)
    signal.removeEventListener('abort', listeners.callAll)
  }
}

function listenTo(signal: AbortSignal): AbortListeners {
  const all = new Set<() => void>()
  const callAll = (): void => {
    for (const listener of all) listener()
  }
  const listeners = { all, callAll }
  bySignal.set(signal, listeners)
  signal.addEventListener('abort', callAll)
  return listeners
}
