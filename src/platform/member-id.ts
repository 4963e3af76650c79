/**
 * A node keeps its number for life, but must not continue as the same Raft member after losing acknowledged
 * data. So each repair starts a new incarnation with a fresh member id: node 3 becomes member 1003,
 * then 2003. These are displayed as `3#1` and `3#2`.
 */

/** The exclusive upper bound of node numbers. */
export const NUMBERS = 1_000
const INCARNATIONS = 65
const MEMBER_NAME = /^([1-9]\d{0,2})#([1-9]\d?)$/
const MEMBER_ID = /^[1-9]\d{0,4}$/

export function numberOf(member: number): number {
  return member % NUMBERS
}

/** Returns 0 for a node that was never repaired. */
export function incarnationOf(member: number): number {
  return Math.floor(member / NUMBERS)
}

/** Formats a member id for display: 3 as `3`, and 2003 as `3#2`. */
export function memberName(member: number): string {
  const incarnation = incarnationOf(member)
  return incarnation === 0 ? String(member) : `${numberOf(member)}#${incarnation}`
}

/** Parses `3#2` or `2003`. Returns undefined if the text is not a valid member. */
export function parseMember(text: string): number | undefined {
  const [, number, incarnation] = MEMBER_NAME.exec(text) ?? []
  const member = MEMBER_ID.test(text) ? Number(text) : Number(incarnation) * NUMBERS + Number(number)
  return numberOf(member) > 0 && incarnationOf(member) < INCARNATIONS ? member : undefined
}

export function otherIncarnation(member: number, members: readonly number[]): number | undefined {
  return members.find((other) => other !== member && numberOf(other) === numberOf(member))
}

/** Returns undefined if the node has run out of incarnations. */
export function nextIncarnation(member: number): number | undefined {
  return incarnationOf(member) + 1 < INCARNATIONS ? member + NUMBERS : undefined
}
