import { workOf, workOfName, workOfNames } from '../../machine/backlog/budget.js'
import type { Acquire, Command, KeyStep, Principal } from '../../machine/commands/command.js'
import { createsKey, SEEN } from '../../machine/keys/steps.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'

/** A waiting command: the object, its listener, and what surrounds both. Measured: 450 to 600 bytes. */
export const COMMAND_BYTES = 512
/** A name takes about as much time and memory in the state machine as a small command. */
const NAME_BYTES = COMMAND_BYTES
/** An access policy of short names takes up to this many times the memory of its JSON. */
const POLICY_FACTOR = 8
/** In names. Far less than the largest claim, or one cancel of an acquire that never arrived would fill the window. See `isClaimUnknown`. */
const UNKNOWN_CLAIM_WORK = 16
/** In names: the shortest searches for a deadlock and for a claim to hold again, which are made even if the budget of the entry is spent. */
const SEARCH_WORK = 3
/** Each session of a batched renewal. It takes the machine about an eighth of the time of a small command. */
const RENEWAL_BYTES = 64
/** A swap with more steps, or longer values, does not overtake other requests. */
const URGENT_SWAP = { stepsMax: 8, valueLengthMax: 256 } as const
const UNKNOWN_SESSION_LANE = 0
const ADMINISTRATIVE_LANE = -1
const OPENING_LANE = -2

/**
 * The lane in which a command waits; lanes take turns. Each session has its own, so its requests keep their order (P3). Requests with a
 * wrong key or an unknown session id share one lane: they take no turns from real sessions, however many ids a client makes up. They can be
 * heavy, so requests that open a session share another one.
 */
export function laneOf(command: Command, { sessions }: ReadonlyMachine): number {
  if (command.op === 'openSession') return OPENING_LANE
  if (command.op === 'keepAliveSessions')
    return (
      command.sessions.find(({ session, key }) => sessions.get(session)?.key === key)?.session ??
      UNKNOWN_SESSION_LANE
    )
  if (!('session' in command)) return ADMINISTRATIVE_LANE
  return sessions.get(command.session)?.key === command.key ? command.session : UNKNOWN_SESSION_LANE
}

/**
 * The group of a lane in the `RenewalQueue`: the sessions of one user whose TTLs lie between the same powers of two. So a session does not
 * wait for all those of other users, nor for all those that have much more time.
 */
export function groupOf(lane: number, { sessions }: ReadonlyMachine): string {
  const session = lane > 0 ? sessions.get(lane) : undefined
  if (session === undefined) return String(lane)
  return `${Math.floor(Math.log2(session.ttlMs))} ${session.principal.name}`
}

/**
 * Renewals overtake everything else: no other request depends on when its session is renewed. So do the commands of the cluster itself, which
 * are rare. A command that says `by` whom it is comes from a client, and may be large.
 */
export function isUrgent(command: Command): boolean {
  if (command.op === 'keepAlive') return true
  if (command.op === 'swap')
    return command.steps.length <= URGENT_SWAP.stepsMax && command.steps.every(onlyExtends)
  return !('session' in command || command.op === 'openSession' || 'by' in command)
}

/** A put with a TTL on a key that exists is how that key is renewed. */
function onlyExtends({ action, seen, ttlMs, value = '' }: KeyStep): boolean {
  if (action === 'compare') return true
  return (
    action === 'put' && seen > SEEN.taken && ttlMs !== undefined && value.length <= URGENT_SWAP.valueLengthMax
  )
}

/**
 * In bytes: about how much memory the command takes while it waits, never less than its length when encoded; and more
 * for each name after the first, since each takes as long as a small command. Names count as in `workOf`.
 */
export function weightOf(command: Command, machine: ReadonlyMachine): number {
  const work = isClaimUnknown(command, machine) ? UNKNOWN_CLAIM_WORK : workOfCommand(command, machine)
  return COMMAND_BYTES + textBytesOf(command) + NAME_BYTES * Math.max(0, work - 1)
}

/**
 * Whether the command may be about a claim that this node does not know yet: a client can make a node fall behind. It may then take
 * longer than a full batch, whatever its weight, and so ends its batch.
 */
export function isClaimUnknown(command: Command, { claims, sessions }: ReadonlyMachine): boolean {
  switch (command.op) {
    case 'release':
    case 'downgrade':
    case 'update':
    case 'forceRelease':
      return command.token >= claims.nextToken
    case 'cancel':
      return (sessions.get(command.session)?.slots.get(command.slot)?.seq ?? -1) < command.seq
    default:
      return false
  }
}

/** Whether it must be weighed again when it is sent: by then, this node may know its claim, or its names may be taken. */
export function mayGainWeight(command: Command, machine: ReadonlyMachine): boolean {
  return command.op === 'acquire' ? canSearch(command) : isClaimUnknown(command, machine)
}

function textBytesOf(command: Command): number {
  switch (command.op) {
    case 'acquire':
      return (
        command.names.reduce((bytes, name) => bytes + bytesOf(name), 0) +
        bytesOf(command.label) +
        bytesOf(command.data) +
        bytesOf(command.options.owner) +
        bytesOf(command.options.fingerprint) +
        bytesOf(command.options.traceParent)
      )
    case 'acquireAny':
      return [...command.names, command.label, command.owner, command.traceParent].reduce(
        (bytes, text) => bytes + bytesOf(text),
        0,
      )
    case 'resize':
      return bytesOf(command.name)
    case 'release':
      return bytesOf(command.result?.result)
    case 'update':
      return bytesOf(command.data)
    case 'swap':
      return command.steps.reduce(
        (bytes, { name, key, value }) => bytes + bytesOf(name) + bytesOf(key) + bytesOf(value),
        bytesOf(command.label),
      )
    case 'grantLease':
      return bytesOf(command.label)
    case 'keepAliveSessions':
      return RENEWAL_BYTES * command.sessions.length
    case 'openAdapter':
    case 'openSession':
      return bytesOf(command.label) + bytesOfPrincipal(command.principal)
    case 'setAccessPolicy':
      return POLICY_FACTOR * bytesOf(JSON.stringify(command.policy)) + bytesOfPrincipal(command.by)
    case 'endSession':
    case 'setResultQuota':
      return bytesOfPrincipal(command.by)
    case 'forceRelease':
    case 'requestRelease':
    case 'suspend':
    case 'resume':
      return bytesOf(command.name) + bytesOf(command.note)
    default:
      return 0
  }
}

function bytesOfPrincipal({ name, roles }: Principal): number {
  return roles.reduce((bytes, role) => bytes + bytesOf(role), bytesOf(name))
}

/** The work for the claim that the command makes or ends, in names. This node must know the claim: see `isClaimUnknown`. */
function workOfCommand(command: Command, { claims, sessions }: ReadonlyMachine): number {
  switch (command.op) {
    case 'acquire':
      return workOfClaim(command) + (maySearch(command, claims) ? SEARCH_WORK : 0)
    case 'acquireAny':
      // Each name is looked at, and may become a claim of its own.
      return workOfNames(command.names) + command.count * workOfName(command.owner)
    case 'release':
    case 'downgrade':
    case 'update':
    case 'forceRelease': {
      const setsCooldown = command.op === 'release' && command.cooldownMs > 0
      return workOfClaim(claims.withToken(command.token)) * (setsCooldown ? 2 : 1)
    }
    case 'swap':
      // A new key may bring a session.
      return command.steps.reduce(
        (work, step) => work + workOfName(step.name) + (createsKey(step) ? 1 : 0),
        0,
      )
    case 'cancel': {
      const { reply } = sessions.get(command.session)!.slots.get(command.slot)!
      if (reply.kind === 'grantedAny')
        return reply.grants.reduce((work, { token }) => work + workOfClaim(claims.withToken(token)), 0)
      return reply.kind === 'queued' || reply.kind === 'granted' ? workOfClaim(claims.get(reply.claim)) : 0
    }
    default:
      return 0
  }
}

/** A claim on free names waits for nobody. If they are taken before it is applied, the `SendWindow` notices the time. */
function maySearch(command: Acquire, { queues }: ReadonlyMachine['claims']): boolean {
  if (!canSearch(command)) return false
  return command.options.reentrant || command.names.some((name) => queues.get(name) !== undefined)
}

function canSearch({ options }: Acquire): boolean {
  return options.owner !== '' || options.priority !== 0
}

function workOfClaim(claim: Parameters<typeof workOf>[0] | undefined): number {
  return claim === undefined ? 0 : Math.floor(workOf(claim))
}

/**
 * In memory or when encoded, whichever is more. With one character that is not Latin, all of them take two bytes of
 * memory.
 */
function bytesOf(text = ''): number {
  // Most are empty, and `byteLength` is a call of native code.
  const bytes = text === '' ? 0 : Buffer.byteLength(text)
  return bytes === text.length ? bytes : Math.max(bytes, 2 * text.length)
}
