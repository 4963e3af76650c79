/**
 * Runs the action of a timeout after the input that is already pending. When a frozen process continues, Node.js fires its overdue timers
 * before it reads the replies and exits that have arrived meanwhile. An immediate runs after those were read.
 */
export function afterPendingInput(action: () => void): void {
  setImmediate(action)
}

/** Resolves at the same point. */
export function pendingInput(): Promise<void> {
  return new Promise(afterPendingInput)
}
