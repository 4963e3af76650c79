/** The parts of the weight of a command: the bytes of its texts, and its work, which is counted in names as in `workOf`. */
import { workOf, workOfName, workOfNames } from '../../machine/backlog/budget.js'
import type { Acquire, AcquireAny, Cancel, Swap, Token } from '../../machine/commands/command.js'
import { createsKey } from '../../machine/keys/steps.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'

/** In names: the shortest searches for a deadlock and for a claim to hold again, which are made even if the budget of the entry is spent. */
const SEARCH_WORK = 3

/**
 * In memory or when encoded, whichever is more. With one character that is not Latin, all of them take two bytes of
 * memory.
 */
export function bytesOf(text: string): number {
  // Most are empty, and `byteLength` is a call of native code.
  const bytes = text === '' ? 0 : Buffer.byteLength(text)
  return bytes === text.length ? bytes : Math.max(bytes, 2 * text.length)
}

export function workOfAcquire(command: Acquire, { claims }: ReadonlyMachine): number {
  return workOfClaim(command) + (maySearch(command, claims) ? SEARCH_WORK : 0)
}

/** Each name is looked at, and may become a claim of its own. */
export function workOfAcquireAny({ names, count, owner }: AcquireAny): number {
  return workOfNames(names) + count * workOfName(owner)
}

export function workOfHeld({ token }: { readonly token: Token }, { claims }: ReadonlyMachine): number {
  return workOfClaim(claims.withToken(token))
}

export function workOfOutcome({ name }: { readonly name: string }): number {
  return workOfName(name)
}

/** A new key may bring a session. */
export function workOfSwap({ steps }: Swap): number {
  return steps.reduce((work, step) => work + workOfName(step.name) + (createsKey(step) ? 1 : 0), 0)
}

export function workOfCancel({ session, slot }: Cancel, machine: ReadonlyMachine): number {
  const { reply } = machine.sessions.get(session)!.slots.get(slot)!
  if (reply.kind === 'grantedAny')
    return reply.grants.reduce((work, grant) => work + workOfHeld(grant, machine), 0)
  return 'claim' in reply ? workOfClaim(machine.claims.get(reply.claim)) : 0
}

/** A claim on free names waits for nobody. If they are taken before it is applied, the `SendWindow` notices the time. */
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
