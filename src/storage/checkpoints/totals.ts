/** The number of records, and the sum of their checksums modulo 2^48. */
export interface Totals {
  readonly count: number
  readonly sum: number
}

export const NO_RECORDS: Totals = { count: 0, sum: 0 }

const SUM_MODULUS = 2 ** 48

/**
 * Adds a record to the totals. A sum is used instead of XOR because CRCs are linear: with XOR, two records of
 * equal length could swap their values unnoticed.
 */
export function plus({ count, sum }: Totals, checksum: number): Totals {
  return { count: count + 1, sum: (sum + checksum) % SUM_MODULUS }
}

export function minus({ count, sum }: Totals, checksum: number): Totals {
  return { count: count - 1, sum: (sum - checksum + SUM_MODULUS) % SUM_MODULUS }
}

export function areEqual(a: Totals, b: Totals): boolean {
  return a.count === b.count && a.sum === b.sum
}
