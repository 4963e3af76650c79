/** Calls a listener. If it throws, the caller continues, and the error becomes an uncaught exception. */
export function callSafely(action: () => void): void {
  try {
    action()
  } catch (error) {
    queueMicrotask(() => {
      throw error
    })
  }
}
