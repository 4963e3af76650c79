/**
 * Defers a timeout's action until pending input has been read. When a frozen process resumes, Node.js fires
 * its overdue timers before it reads the replies and exits that arrived meanwhile.
 */
export function afterPendingInput(action: () => void): void {
  setImmediate(action)
}

/** Resolves when pending input has been read. */
export function pendingInput(): Promise<void> {
  return new Promise(afterPendingInput)
}
