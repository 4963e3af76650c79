import type { LeaderView, Operator } from '../client/reading/operator.js'
import { memberName, numberOf, otherIncarnation } from '../platform/member-id.js'
import { CliError, EXIT } from './exit-codes.js'

export function findMember({ members }: LeaderView, id: number): LeaderView['members'][number] | undefined {
  return members.find((member) => member.id === id)
}

export function promoteMember(operator: Operator, id: number): Promise<void> {
  return operator.change('promoteMember', { id }, (seen) => findMember(seen, id)?.voter === true)
}

/** @throws CliError if `id` is not a member, but another incarnation of the same node is */
export function assertIncarnation({ members }: LeaderView, id: number): void {
  const ids = members.map((member) => member.id)
  const other = ids.includes(id) ? undefined : otherIncarnation(id, ids)
  if (other !== undefined)
    throw new CliError(
      EXIT.usage,
      `there is no member ${memberName(id)}: node ${numberOf(id)} lost its disk, and rejoined as ${memberName(other)}. Use that instead`,
    )
}
