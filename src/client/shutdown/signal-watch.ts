export const SIGNALS = ['SIGINT', 'SIGTERM'] as const

/**
 * Calls `onSignal` at SIGINT or SIGTERM, before the program's listeners. It listens only while another
 * listener exists, so it never changes whether the process ends. Returns a function that stops it.
 */
export function watchSignals(onSignal: () => void): () => void {
  const notice = (): void => {
    stop()
    onSignal()
  }
  const follow = (): void => {
    for (const signal of SIGNALS) {
      const isListening = process.listenerCount(signal, notice) > 0
      const hasOthers = process.listenerCount(signal) > Number(isListening)
      if (hasOthers && !isListening) process.prependListener(signal, notice)
      if (isListening && !hasOthers) process.off(signal, notice)
    }
  }
  let isOver = false
  // Node.js emits 'newListener' before it adds the listener, so count a microtask later.
  const followSoon = (): void => queueMicrotask(() => isOver || follow())
  const stop = (): void => {
    isOver = true
    process.off('newListener', followSoon).off('removeListener', follow)
    for (const signal of SIGNALS) process.off(signal, notice)
  }
  follow()
  process.on('newListener', followSoon).on('removeListener', follow)
  return stop
}
