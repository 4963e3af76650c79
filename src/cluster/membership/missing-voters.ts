import { incarnationOf, otherIncarnation } from '../../platform/member-id.js'

/**
 * Counts the voters that a cluster has and lacks. It should have an odd number, including every rejoining
 * node. The configuration file is no guide, because a running node does not reread it when the members
 * change.
 */
export function countVoters(
  voters: readonly number[],
  learners: readonly number[],
): { readonly present: number; readonly missing: number } {
  // A voter whose next incarnation is a learner has lost its disk.
  const present = voters.filter((id) => otherIncarnation(id, learners) === undefined).length
  const rejoining = learners.filter((id) => incarnationOf(id) > 0).length
  return { present, missing: Math.max(rejoining, present > 0 && present % 2 === 0 ? 1 : 0) }
}
