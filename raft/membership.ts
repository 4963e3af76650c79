import { quorumValueOf } from './quorum.js'
import {
  type Configuration,
  type LogIndex,
  type LogStart,
  type MemberSet,
  NOBODY,
  type NodeId,
} from './types.js'

/**
 * The configuration of a joining node that has not received the log yet. Such a node responds to peers and
 * never campaigns.
 */
export const NO_MEMBERS: Configuration = Object.freeze({ voters: [], outgoing: [], learners: [] })

/** True while the cluster changes from one set of voters to another (§4.3). */
export function isJoint(config: Configuration): boolean {
  return config.outgoing.length > 0
}

export function isVoter({ voters, outgoing }: Configuration, id: NodeId): boolean {
  return voters.includes(id) || outgoing.includes(id)
}

export function votersOf({ voters, outgoing }: Configuration): NodeId[] {
  return [...new Set([...voters, ...outgoing])]
}

export function membersOf({ voters, outgoing, learners }: Configuration): NodeId[] {
  return [...new Set([...voters, ...outgoing, ...learners])]
}

/**
 * Returns the first configuration of a change: the joint one (§4.3), or the target itself if the voters stay
 * the same.
 */
export function enterJoint(current: Configuration, { voters, learners }: MemberSet): Configuration {
  const sameVoters =
    voters.length === current.voters.length && voters.every((id) => current.voters.includes(id))
  return { voters, outgoing: sameVoters ? [] : current.voters, learners }
}

export function leaveJoint({ voters, learners }: Configuration): Configuration {
  return { voters, outgoing: [], learners }
}

/**
 * Returns the greatest value that a majority of the voters has reached. A joint configuration needs a
 * majority of both the new and the old voters. There must be at least one voter.
 */
export function quorumValue(
  { voters, outgoing }: Configuration,
  reachedBy: (voter: NodeId) => number,
): number {
  const reached = quorumValueOf(voters.map(reachedBy))
  return outgoing.length === 0 ? reached : Math.min(reached, quorumValueOf(outgoing.map(reachedBy)))
}

export function isValidConfiguration({ voters, outgoing, learners }: Configuration): boolean {
  const sets = [voters, outgoing, learners]
  if (!sets.every((ids) => Array.isArray(ids) && ids.every(isNodeId) && new Set(ids).size === ids.length))
    return false
  return voters.length > 0 && !voters.some((id) => learners.includes(id))
}

export function isNodeId(id: NodeId): boolean {
  return Number.isSafeInteger(id) && id > NOBODY
}

interface LoggedConfiguration {
  /** The index of the configuration's entry, or the start of the log if that entry was compacted. */
  readonly index: LogIndex
  readonly config: Configuration
}

/**
 * The configurations in a log. The newest is in force, committed or not (§4.1); truncation restores the one
 * before it.
 */
export class ConfigurationHistory {
  /** The configuration at the start of the log, followed by those in its entries, oldest first. */
  #logged: LoggedConfiguration[]

  constructor(start: LogStart) {
    this.#logged = [start]
  }

  get newest(): LoggedConfiguration {
    return this.#logged[this.#logged.length - 1]!
  }

  /** The configuration in force at `index`, which must not precede the start of the log. */
  at(index: LogIndex): Configuration {
    return this.#logged.filter((logged) => logged.index <= index).at(-1)!.config
  }

  /**
   * The configurations that may be in force in the cluster, given that the log is committed up to
   * `commitIndex`.
   */
  since(commitIndex: LogIndex): Configuration[] {
    const later = this.#logged.filter(({ index }) => index > commitIndex).map(({ config }) => config)
    return [this.at(commitIndex), ...later]
  }

  append(index: LogIndex, config: Configuration): void {
    this.#logged.push({ index, config })
  }

  onTruncated(from: LogIndex): void {
    this.#logged = this.#logged.filter(({ index }) => index < from)
  }

  onRestored(start: LogStart): void {
    this.#logged = [start]
  }

  onCompacted(start: LogStart): void {
    this.#logged = [start, ...this.#logged.filter(({ index }) => index > start.index)]
  }
}
