/** Helpers for the generated decoders. They return undefined or false for a malformed value. */

export function isInteger(value: unknown, min: number, max: number): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= min && value <= max
}

export function isIntegers(value: unknown, min: number, max: number): value is readonly number[] {
  return Array.isArray(value) && value.every((each) => isInteger(each, min, max))
}

export function isNumbers(value: unknown): value is readonly number[] {
  return Array.isArray(value) && value.every((each) => typeof each === 'number')
}

export function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((each) => typeof each === 'string')
}

export function readBytes(value: unknown): Uint8Array | undefined {
  return value instanceof Uint8Array ? new Uint8Array(value) : undefined
}

export function readList<T>(value: unknown, read: (element: unknown) => T | undefined): T[] | undefined {
  if (!Array.isArray(value)) return undefined
  const list: T[] = []
  for (const element of value) {
    const each = read(element)
    if (each === undefined) return undefined
    list.push(each)
  }
  return list
}
