import { incarnationOf, otherIncarnation } from '../../platform/member-id.js'

/**
 * How many voters a cluster has, and how many it lacks. It is meant to have an odd number, and among them every node that rejoins. A
 * configuration file can't tell the number, because a running node does not read it again when the members change.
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
