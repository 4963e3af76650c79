/** A listener that throws must not stop the others. Its error surfaces as an uncaught exception, as with events. */
export function callSafely(action: () => void): void {
  try {
    action()
  } catch (error) {
    queueMicrotask(() => {
      throw error
    })
  }
}
