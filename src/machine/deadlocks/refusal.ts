import type { Refused } from '../commands/command.js'
import { quoted, refuse } from '../commands/refusals.js'
import type { Claim } from '../names/queues.js'
import { isSameTask, type SearchedState, type WaitForEdge } from './wait-for.js'

/** The length of the message is limited because it is stored as the reply of the request. */
const STEPS_NAMED = 4

/** `DEADLOCK`, with as much of the cycle in its message as the client of the claim may see. */
export function deadlockRefusal(
  claim: Claim,
  path: readonly WaitForEdge[],
  { sessions, access }: SearchedState,
): Refused {
  const { principal } = sessions.get(claim.session)!
  const { rules } = access
  const isShown = (name: string): boolean => rules.authorize(principal, 'read', name).isAllowed
  const steps = path.slice(0, STEPS_NAMED).map((step) => {
    if (isShown(step.name)) return stepText(step, claim)
    return claim.names.includes(step.name) ? quoted(step.name) : 'a name that it may not see'
  })
  if (path.length > STEPS_NAMED) steps.push(`${path.length - STEPS_NAMED} more`)
  const { name, blocker } = path.at(-1)!
  // The last claim of a cycle is of the same owner as the first.
  const released = isShown(name) ? quoted(name) : 'what this owner holds'
  const remedy = blocker.token === undefined ? 'Wait for one claim at a time' : `Release ${released} first`
  // `join` copies its parts. A template would refer to them, and a part of a name keeps the whole name in memory.
  const message = [`this claim would wait for ${steps.join(', which waits for ')}`, remedy].join('. ')
  return refuse('DEADLOCK', message)
}

function stepText({ name, blocker }: WaitForEdge, origin: Claim): string {
  const relation = blocker.token === undefined ? 'behind' : 'held by'
  return `${quoted(name)}, ${relation} ${whose(blocker, origin)}`
}

function whose(claim: Claim, origin: Claim): string {
  if (claim === origin) return 'this claim'
  if (isSameTask(claim, origin)) return 'the owner of this claim'
  const { session, options } = claim
  return options.owner === '' ? `session ${session}` : `${quoted(options.owner)} of session ${session}`
}
