import { incarnationOf, otherIncarnation } from '../../platform/member-id.js'

/**
 * Counts the voters that a cluster has and lacks. It lacks one for each rejoining node, and at least one if
 * it has an even number of voters. The configuration file is not used, because it may be outdated.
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
