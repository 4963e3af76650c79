/**
 * Nodes of different versions apply the same log, and must reach the same state. So everything that a version
 * adds to the log belongs to a feature level, and the cluster uses the highest level that all its members
 * know. Every node refuses the commands and fields of a higher level until an entry raises the level: see
 * `decodeCommands` in `src/replica/payload.ts`.
 */

/**
 * The highest level that this version knows. `LIMITS_BY_LEVEL` has the limits of each level, and `rulesAt`
 * its rules. The levels add:
 *
 * 1. The first release.
 * 2. Leftovers are ignored before they are removed. Stored results have their own quota.
 * 3. Keys, leases and adapter sessions. Batched renewals. Tokens are revisions.
 * 4. `acquireAny` and `resize`. Key TTLs beyond 31 days. A user needs no permission to compare and remove its
 *    own keys, and needs `read` to take over another user's key with its value.
 * 5. Deadlock detection behind long queues. Operator sessions. Revoked certificates. Deadlines for the writes
 *    of adapters. Large replies to `acquireAny` are dropped with their claims.
 * 6. A new cluster can take its first token from the clock. A revocation can name a node of another cluster.
 * 7. The machine records that work has begun, and its outcome. An empty fingerprint matches any other.
 * 8. Schedules and the wall clock. Steady sessions. Per-user limits in the result quota. A key is refused
 *    only if it certainly has no id.
 * 9. The rules in `ScheduleRules`, and an error bound for the wall clock. Hosts of release 0.10.0 cannot
 *    share a schedule.
 */
export const FEATURE_LEVEL = 9

/**
 * Thrown if the cluster is on a level that this version does not know, because this node would apply the log
 * differently.
 */
export class FeatureLevelError extends Error {
  override readonly name = 'FeatureLevelError'

  constructor(level: number, known: number) {
    super(
      `the cluster is on feature level ${level}, and this version knows level ${known}: upgrade this node`,
    )
  }
}
