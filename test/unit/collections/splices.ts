/** How often `action` splices an array, and the most items behind the removed ones, which a splice moves. */
export function splicesIn(action: () => void): { count: number; movedMax: number } {
  const { splice } = Array.prototype
  const splices = { count: 0, movedMax: 0 }
  Array.prototype.splice = function (this: unknown[], ...args: [number, number]) {
    const [start] = args
    const behindStart = start < 0 ? Math.min(-start, this.length) : this.length - start
    const removed = splice.apply(this, args)
    splices.count++
    splices.movedMax = Math.max(splices.movedMax, behindStart - removed.length)
    return removed
  }
  try {
    action()
  } finally {
    Array.prototype.splice = splice
  }
  return splices
}
