/**
 * Computes the two parts of a command's weight: the size of its strings, and its work, counted in names as in
 * `workOf`.
 */
import { workOf, workOfName, workOfNames } from '../../machine/backlog/budget.js'
import type { Acquire, AcquireAny, Cancel, Swap, Token } from '../../machine/commands/command.js'
import { createsKey } from '../../machine/keys/steps.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'

/**
 * The minimum work of the searches for a deadlock and for a reentrant claim. That much runs even when the
 * entry's budget is spent.
 */
const SEARCH_WORK = 3

/**
 * Returns the size of a string in memory or encoded, whichever is larger. One non-Latin character makes V8
 * store every character in two bytes.
 */
export function bytesOf(text: string): number {
  // Most strings are empty, and `byteLength` is a native call.
  const bytes = text === '' ? 0 : Buffer.byteLength(text)
  return bytes === text.length ? bytes : Math.max(bytes, 2 * text.length)
}

export function workOfAcquire(command: Acquire, { claims }: ReadonlyMachine): number {
  return workOfClaim(command) + (maySearch(command, claims) ? SEARCH_WORK : 0)
}

/** Each name is examined, and up to `count` of them become claims. */
export function workOfAcquireAny({ names, count, owner }: AcquireAny): number {
  return workOfNames(names) + count * workOfName(owner)
}

export function workOfHeld({ token }: { readonly token: Token }, { claims }: ReadonlyMachine): number {
  return workOfClaim(claims.withToken(token))
}

export function workOfOutcome({ name }: { readonly name: string }): number {
  return workOfName(name)
}

/** A new key counts extra, because it may create a session. */
export function workOfSwap({ steps }: Swap): number {
  return steps.reduce((work, step) => work + workOfName(step.name) + (createsKey(step) ? 1 : 0), 0)
}

export function workOfCancel({ session, slot }: Cancel, machine: ReadonlyMachine): number {
  const { reply } = machine.sessions.get(session)!.slots.get(slot)!
  if (reply.kind === 'grantedAny')
    return reply.grants.reduce((work, grant) => work + workOfHeld(grant, machine), 0)
  return 'claim' in reply ? workOfClaim(machine.claims.get(reply.claim)) : 0
}

/**
 * True if the acquire is likely to cause a search: it is reentrant, or one of its names is in use. If this
 * guess is wrong, the `SendWindow` adapts to the extra time.
 */
function maySearch(command: Acquire, { queues }: ReadonlyMachine['claims']): boolean {
  if (!canSearch(command)) return false
  return command.options.reentrant || command.names.some((name) => queues.get(name) !== undefined)
}

export function canSearch({ options }: Acquire): boolean {
  return options.owner !== '' || options.priority !== 0
}

function workOfClaim(claim: Parameters<typeof workOf>[0] | undefined): number {
  return claim === undefined ? 0 : Math.floor(workOf(claim))
}
