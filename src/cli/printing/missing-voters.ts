import { countVoters } from '../../cluster/membership/missing-voters.js'
import { memberName } from '../../platform/member-id.js'

export function missingVotersText(
  members: readonly { readonly id: number; readonly voter: boolean }[],
): string[] {
  const ids = (votes: boolean): number[] => members.filter(({ voter }) => voter === votes).map(({ id }) => id)
  const [voters, learners] = [ids(true), ids(false)]
  const { present, missing } = countVoters(voters, learners)
  if (missing === 0) return []
  const remedies = learners.map(
    (id) =>
      `  Node ${memberName(id)} has no vote. If that lasts, run "lockkeeper members promote ${memberName(id)}", or remove it.`,
  )
  return [
    `The cluster has only ${present} of ${present + missing} voters, so it survives fewer failures than it should.`,
    ...(remedies.length > 0 ? remedies : ['  Add a node: see docs/operate/members.md.']),
  ]
}
