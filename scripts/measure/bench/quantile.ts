/**
 * The quantile of sorted numbers by nearest rank: the smallest number that at least this share of them does not exceed.
 */
export function quantile(ascending: readonly number[], share: number): number {
  const value = ascending[Math.max(0, Math.ceil(ascending.length * share) - 1)]
  if (value === undefined) throw new Error('nothing was measured; increase the duration')
  return Number(value.toFixed(3))
}
