/** The size of the largest Map to which `action` adds an entry; 0 if there is none. A Map is rehashed as a whole. */
export function largestMapIn(action: () => void): number {
  const { set } = Map.prototype
  let largest = 0
  Map.prototype.set = function (key, value) {
    set.call(this, key, value)
    largest = Math.max(largest, this.size)
    return this
  }
  try {
    action()
  } finally {
    Map.prototype.set = set
  }
  return largest
}
