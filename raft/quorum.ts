export function majorityOf(voters: number): number {
  return Math.floor(voters / 2) + 1
}

/**
 * Returns the greatest value that a majority has reached, given one value for each voter. For example, match
 * indexes give the index that may be committed (§3.6.2). There must be at least one value.
 */
export function quorumValueOf(values: readonly number[]): number {
  // This runs several times for each commit. With so few voters, counting is cheaper than sorting a copy.
  const majority = majorityOf(values.length)
  let greatest = Number.NEGATIVE_INFINITY
  for (const value of values) {
    let reached = 0
    for (const other of values) if (other >= value) reached++
    if (reached >= majority) greatest = Math.max(greatest, value)
  }
  return greatest
}
