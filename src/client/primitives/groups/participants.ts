/** The participant's name is stored at the start of the arrival's label, where operators can see it. */
import { RefusedError } from '../../errors.js'
import { assertText } from '../../handles/claim-options.js'
import type { GroupMember } from './group.js'

export interface ParticipantOption {
  /**
   * Arrivals with the same participant count once, so a restarted worker does not count twice. Give a name
   * that survives the restart. It counts toward the label's 256 bytes. Without it, every arrival counts.
   */
  readonly participant?: string
}

const PARTICIPANT = /^\[participant "(?:[^"\\]|\\.)+"\]/

export function labelOfArrival({
  participant,
  label = '',
}: ParticipantOption & { readonly label?: string }): string {
  assertText('a label', label)
  // A leading space keeps a plain label from being mistaken for a participant.
  if (participant === undefined) return PARTICIPANT.test(label) ? ` ${label}` : label
  assertText('a participant', participant)
  if (participant === '')
    throw new RefusedError('INVALID', 'the participant is empty; give the name of this worker')
  return `[participant ${JSON.stringify(participant)}] ${label}`.trimEnd()
}

type ArrivedMember = Pick<GroupMember, 'token' | 'label'>

export class ParticipantCount {
  /** The tokens of each participant's arrivals. An arrival without a participant is keyed by its token. */
  readonly #tokens = new Map<string | number, Set<number>>()
  #memberCount: number

  /** @param members a list read in pages, which may be newer than `memberCount` */
  constructor(members: readonly ArrivedMember[], memberCount: number) {
    for (const member of members) this.add(member)
    this.#memberCount = memberCount
  }

  get count(): number {
    return Math.min(this.#memberCount, this.#tokens.size)
  }

  add(member: ArrivedMember): void {
    const key = keyOf(member)
    this.#tokens.set(key, (this.#tokens.get(key) ?? new Set<number>()).add(member.token))
    this.#memberCount++
  }

  remove(member: ArrivedMember): void {
    const key = keyOf(member)
    const tokens = this.#tokens.get(key)
    if (tokens?.delete(member.token) && tokens.size === 0) this.#tokens.delete(key)
    this.#memberCount--
  }
}

function keyOf({ token, label }: ArrivedMember): string | number {
  return PARTICIPANT.exec(label)?.[0] ?? token
}
