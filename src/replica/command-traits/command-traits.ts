/**
 * What a node needs to know to queue, weigh and admit a command before it is in the log. Every command needs
 * a row in `TRAITS`.
 */
import { workOfNames } from '../../machine/backlog/budget.js'
import type { Command, RequestId, SessionAndKey, Token } from '../../machine/commands/command.js'
import { textSizeOfCommand, textSizeOfPrincipal } from '../../machine/commands/generated.js'
import { createsKey } from '../../machine/keys/steps.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import * as growth from './growth.js'
import { laneOfRenewals, laneOfSession, onlyRenewsKeys, SHARED_LANE } from './lanes.js'
import * as weights from './weights.js'

/** The memory of a queued command, with its listener and bookkeeping. It was measured at 450 to 600 bytes. */
export const COMMAND_BYTES = 512
/** A name takes about as much time and memory in the state machine as a small command. */
const NAME_BYTES = COMMAND_BYTES
/** In memory, an access policy with short names takes up to this many times the size of its JSON. */
const POLICY_FACTOR = 8
/**
 * A command on a claim that this node has not applied yet is weighed as this many names. Assuming the largest
 * claim would let one such command fill the send window.
 */
const UNKNOWN_CLAIM_WORK = 16
/**
 * The weight of each session in a batched renewal, which takes about an eighth of the time of a small
 * command.
 */
const RENEWAL_BYTES = 64

type InState<C, Answer> = (command: C, machine: ReadonlyMachine) => Answer

interface CommandTraits<C> {
  readonly proposer: 'leader' | 'any node'
  readonly lane: InState<C, number>
  /** Whether the command overtakes others. Renewals may, because no other request depends on their order. */
  readonly isUrgent: (command: C) => boolean
  /**
   * Whether the command may be dropped unsent when its client has left. A release or a renewal, for example,
   * may not.
   */
  readonly isDroppable: (command: C) => boolean
  readonly renewedSessions: (command: C) => readonly SessionAndKey[]
  /** Returns the session or lease that the command opens, if that counts against the `SessionBudget`. */
  readonly opened: InState<
    C,
    { readonly use: 'client' | 'lease'; readonly ttlMs: number; readonly user: string } | undefined
  >
  /** Overrides the default size of the command's strings. */
  readonly bytes?: (command: C) => number
  /**
   * The work, counted in names, for the claims that the command creates or ends. Do not call this while
   * `isClaimUnknown` is true.
   */
  readonly work: InState<C, number>
  /**
   * Whether the command may refer to a claim that this node has not applied yet. Its cost is then unknown and
   * may be large, so no further command joins its batch.
   */
  readonly isClaimUnknown: InState<C, boolean>
  /** Whether the command can make the state machine search through other claims, as for deadlocks. */
  readonly canSearch: (command: C) => boolean
  /**
   * Whether an operator needs the command to free space. It is then accepted even when memory or disk space
   * is low.
   */
  readonly relieves: InState<C, boolean>
  /** Whether the command adds to a `LARGE_SESSION`. It is then refused even before memory runs low. */
  readonly growsLargeSession: InState<C, boolean>
  /**
   * Whether the command makes the replicated state larger. It is then refused when memory or disk space is
   * low.
   */
  readonly growsState: InState<C, boolean>
  /**
   * Whether the command takes a little memory without growing the state. It is then refused during a critical
   * shortage.
   */
  readonly takesMemory: InState<C, boolean>
}

const always = (): boolean => true
const never = (): boolean => false
const NO_SESSIONS: readonly SessionAndKey[] = []

/** The traits of a command that adds nothing to the state. */
const SMALL: CommandTraits<unknown> = {
  proposer: 'any node',
  lane: () => SHARED_LANE.administrative,
  isUrgent: never,
  isDroppable: never,
  renewedSessions: () => NO_SESSIONS,
  opened: () => undefined,
  work: () => 0,
  isClaimUnknown: never,
  canSearch: never,
  relieves: never,
  growsLargeSession: never,
  growsState: never,
  takesMemory: never,
}
/** The nodes' own commands are rare, so they may overtake others. */
const OF_NODE: CommandTraits<unknown> = { ...SMALL, isUrgent: always }
const OF_LEADER: CommandTraits<unknown> = { ...OF_NODE, proposer: 'leader' }
/** The traits of a session's request that stores only its reply. */
const NUMBERED: CommandTraits<RequestId> = {
  ...SMALL,
  lane: laneOfSession,
  growsLargeSession: inLargeSession(growth.takesNeedlessSlot),
  growsState: growth.takesNeedlessSlot,
  takesMemory: growth.storesReply,
}
const MAKES_CLAIMS: CommandTraits<RequestId> = {
  ...NUMBERED,
  isDroppable: always,
  growsLargeSession: inLargeSession(growth.isNew),
  growsState: growth.isNew,
}
const ON_HELD_CLAIM: CommandTraits<RequestId & { readonly token: Token }> = {
  ...NUMBERED,
  work: weights.workOfHeld,
  isClaimUnknown: ({ token }, { claims }) => token >= claims.nextToken,
}
const INTERVENTION = { relieves: growth.isOfOperator } as const

const TRAITS: { readonly [C in Command as C['op']]: CommandTraits<C> } = {
  unknown: OF_NODE,
  unknownRequest: NUMBERED,
  foundCluster: OF_LEADER,
  raiseFeatureLevel: OF_LEADER,
  setMemberAddresses: OF_LEADER,
  forgetMember: OF_LEADER,
  advanceSchedules: OF_LEADER,
  setDeadlines: OF_LEADER,
  registerDisk: OF_NODE,
  setAccessPolicy: {
    ...SMALL,
    isDroppable: always,
    bytes: ({ policy, resultLimits, by }) =>
      POLICY_FACTOR * weights.bytesOf(JSON.stringify(resultLimits ? [policy, resultLimits] : policy)) +
      textSizeOfPrincipal(by, weights.bytesOf),
  },
  revokeCertificates: SMALL,
  endSession: SMALL,
  setResultQuota: SMALL,
  forgetResults: { ...SMALL, isDroppable: always, work: ({ keys }) => workOfNames(keys) },
  openSession: {
    ...SMALL,
    lane: () => SHARED_LANE.opening,
    isDroppable: always,
    opened: ({ key, ttlMs, principal }, { sessions }) =>
      sessions.withKey(key) ? undefined : { use: 'client', ttlMs, user: principal.name },
    growsState: ({ key }, { sessions }) => sessions.withKey(key) === undefined,
  },
  openOperator: { ...SMALL, isDroppable: always },
  openAdapter: OF_NODE,
  keepAlive: { ...SMALL, lane: laneOfSession, isUrgent: always, renewedSessions: (command) => [command] },
  keepAliveSessions: {
    ...SMALL,
    lane: laneOfRenewals,
    isUrgent: always,
    renewedSessions: ({ sessions }) => sessions,
    bytes: ({ sessions }) => RENEWAL_BYTES * sessions.length,
  },
  closeSession: { ...SMALL, lane: laneOfSession },
  acquire: {
    ...MAKES_CLAIMS,
    work: weights.workOfAcquire,
    canSearch: weights.canSearch,
    takesMemory: growth.acquireTakesMemory,
  },
  acquireAny: {
    ...MAKES_CLAIMS,
    work: weights.workOfAcquireAny,
  },
  release: {
    ...ON_HELD_CLAIM,
    work: (command, machine) => weights.workOfHeld(command, machine) * (command.cooldownMs > 0 ? 2 : 1),
    growsLargeSession: inLargeSession(growth.releaseTakesNeedlessSlot),
    growsState: growth.releaseGrows,
    takesMemory: growth.releaseTakesMemory,
  },
  cancel: {
    ...NUMBERED,
    work: weights.workOfCancel,
    isClaimUnknown: ({ session, slot, seq }, { sessions }) =>
      (sessions.get(session)?.slots.get(slot)?.seq ?? -1) < seq,
    takesMemory: growth.takesSlot,
  },
  update: {
    ...ON_HELD_CLAIM,
    growsState: growth.updateGrows,
  },
  downgrade: ON_HELD_CLAIM,
  forceRelease: { ...ON_HELD_CLAIM, ...INTERVENTION },
  requestRelease: { ...NUMBERED, ...INTERVENTION },
  suspend: {
    ...NUMBERED,
    ...INTERVENTION,
    relieves: growth.isOfOperatorOnUsedName,
    growsState: growth.isNew,
  },
  resume: { ...NUMBERED, ...INTERVENTION },
  runSchedule: { ...NUMBERED, ...INTERVENTION },
  forgetSchedule: { ...NUMBERED, ...INTERVENTION },
  resize: {
    ...NUMBERED,
    relieves: growth.isOfOperatorOnUsedName,
    growsState: growth.isNew,
  },
  finish: {
    ...NUMBERED,
    work: weights.workOfOutcome,
    growsState: growth.isNew,
  },
  settle: {
    ...NUMBERED,
    work: weights.workOfOutcome,
    relieves: growth.isOfOperatorOnUsedName,
    growsState: growth.isNew,
  },
  swap: {
    ...NUMBERED,
    isUrgent: onlyRenewsKeys,
    isDroppable: ({ steps }) => steps.some(createsKey),
    work: weights.workOfSwap,
    growsState: ({ steps }, machine) => steps.some((step) => growth.growsKey(step, machine)),
    // A node reuses its slots for swaps, so their stored replies do not accumulate.
    takesMemory: never,
  },
  grantLease: {
    ...NUMBERED,
    isDroppable: always,
    opened: ({ lease, ttlMs, session }, { sessions }) =>
      sessions.withLease(lease)
        ? undefined
        : { use: 'lease', ttlMs, user: sessions.get(session)?.principal.name ?? '' },
    growsState: always,
  },
}

/** Returns the traits of the command. Their functions must be called only with that command. */
export function traitsOf({ op }: Command): CommandTraits<Command> {
  return TRAITS[op] as CommandTraits<Command>
}

/**
 * Returns the weight of a command in bytes: about the memory that it takes while queued, and never less than
 * its encoded length. Each name after the first (counted as in `workOf`) adds the weight of a small command.
 */
export function weightOf(command: Command, machine: ReadonlyMachine): number {
  const traits = traitsOf(command)
  const work = traits.isClaimUnknown(command, machine) ? UNKNOWN_CLAIM_WORK : traits.work(command, machine)
  const bytes = traits.bytes?.(command) ?? textSizeOfCommand(command, weights.bytesOf)
  return COMMAND_BYTES + bytes + NAME_BYTES * Math.max(0, work - 1)
}

/**
 * True if the command must be weighed again when it is sent, because by then its claim may have been applied,
 * or its names locked.
 */
export function mayGainWeight(command: Command, machine: ReadonlyMachine): boolean {
  const traits = traitsOf(command)
  return traits.canSearch(command) || traits.isClaimUnknown(command, machine)
}

function inLargeSession<C extends RequestId>(grows: InState<C, boolean>): InState<C, boolean> {
  return (request, machine) => growth.isOfLargeSession(request, machine) && grows(request, machine)
}
