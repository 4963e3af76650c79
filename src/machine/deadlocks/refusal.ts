import type { Refused } from '../commands/command.js'
import { quoted, refuse } from '../commands/refusals.js'
import type { Claim } from '../names/queues.js'
import { isSameTask, type SearchedState, type WaitForEdge } from './wait-for.js'

/** The message names only this many steps of the cycle, to limit the memory of the slot that stores it. */
const STEPS_NAMED = 4

/** Builds the `DEADLOCK` refusal. Its message shows as much of the cycle as the claim's client may see. */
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
  const released = isShown(name) ? quoted(name) : 'what this owner holds'
  const remedy = blocker.token === undefined ? 'Wait for one claim at a time' : `Release ${released} first`
  // `join` copies its parts. A template string could refer to a slice of a name, and so keep the whole name
  // in memory.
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
