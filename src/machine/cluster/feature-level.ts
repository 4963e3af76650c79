/**
 * Nodes of different versions apply the same log and must reach the same state. So everything that a version adds to
 * the log belongs to a feature level. The cluster is on the lowest level that all its members know. Commands and fields
 * of a higher level are refused by all nodes alike, until an entry raises the level: see `decodeCommands` in
 * `src/replica/payload.ts`.
 */

/**
 * The highest level that this version knows. The numbers of each level are in `LIMITS_BY_LEVEL`, and its rules in `rulesAt`.
 *
 * 1. The first release.
 * 2. A claim that has ended is ignored before it is removed. Stored results have a quota of their own.
 * 3. Keys, leases and adapter sessions exist. One command renews many sessions. Tokens are revisions.
 * 4. A user needs no permission and no role to compare and remove its own keys. Taking over another user's key with its
 *    value needs `read`. A key may have a TTL of more than 31 days. One request takes whichever names are free. A
 *    semaphore can be resized.
 * 5. Deadlocks are found behind long queues, and only a claim in the cycle is refused. Large replies to `acquireAny` are
 *    forgotten with their claims. Operator sessions exist. Certificates can be revoked.
 *    The writes of adapters have deadlines.
 * 6. A new cluster can take its first token from the clock. A revocation can name a node of another cluster.
 * 7. The machine records that work has begun, and its outcome. An empty fingerprint matches any.
 * 8. A key is refused only if it certainly has no id. The machine has schedules, and a wall clock for them. A session can be steady.
 *    Each user has a limit in the quota of results.
 * 9. Schedules have the rules of `ScheduleRules`, and the wall clock has a doubt. Hosts of release 0.10.0 can no longer share a schedule.
 */
export const FEATURE_LEVEL = 9

/** The cluster is on a level that this version does not know: this node would apply the log differently. */
export class FeatureLevelError extends Error {
  override readonly name = 'FeatureLevelError'

  constructor(level: number, known: number) {
    super(
      `the cluster is on feature level ${level}, and this version knows level ${known}: upgrade this node`,
    )
  }
}
