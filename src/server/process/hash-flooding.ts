/** The first release of each line of Node.js with a fix for CVE-2026-21717. Lines 21 and 23 got none. */
const FIXED = [
  [20, 20, 2],
  [22, 22, 2],
  [24, 14, 1],
  [25, 8, 2],
] as const

/**
 * The release to upgrade to if this version of Node.js, such as '20.19.6', hashes texts of digits without a secret. A client can then
 * fill any Map, or V8's table of strings, with colliding keys. Undefined if it has the fix.
 */
export function releaseWithHashFix(version: string): string | undefined {
  const parts = version.split('.').map((part) => Number.parseInt(part, 10))
  const fixed = FIXED.find(([major]) => major >= parts[0]!)
  const difference = fixed?.map((part, k) => part - parts[k]!).find((each) => each !== 0) ?? 0
  return difference > 0 ? fixed?.join('.') : undefined
}
