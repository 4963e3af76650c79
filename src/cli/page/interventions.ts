import { AccessVerb, type RunScheduleRequest } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { formatCount } from '../printing/count.js'
import { dueTimeText } from '../printing/schedules.js'
import { CALLS } from './calls.js'
import { readAgain } from './live.js'
import { mayHaveBeenDone, type Nodes } from './nodes.js'

/** An action that the page offers for a lock or a schedule. */
export interface InterventionChoice {
  readonly title: string
  readonly effect: string
  readonly verb: AccessVerb
  readonly call: 'requestRelease' | 'forceRelease' | 'suspend' | 'resume' | 'runSchedule'
  /** The due time of the earlier run to repeat. */
  readonly dueMs?: number
}

const SESSION_TTL_MS = 10_000
const KEY_MAX = 2 ** 52

export const LOCK_INTERVENTIONS: readonly InterventionChoice[] = [
  {
    title: 'Request release',
    effect: 'The holder is asked to release it, and keeps it until it does.',
    verb: AccessVerb.RELEASE_OTHERS,
    call: 'requestRelease',
  },
  {
    title: 'Suspend',
    effect: 'Nobody gets it until you resume it. The holders keep it, and are asked to release it.',
    verb: AccessVerb.FORCE,
    call: 'suspend',
  },
  { title: 'Resume', effect: 'It is granted again.', verb: AccessVerb.FORCE, call: 'resume' },
  {
    title: 'Force release',
    effect:
      'This cannot be undone. The holder loses it now. If it is still working, only its fencing token stops it.',
    verb: AccessVerb.FORCE,
    call: 'forceRelease',
  },
]

export const SCHEDULE_INTERVENTIONS: readonly InterventionChoice[] = [
  {
    title: 'Run now',
    effect:
      'One of its hosts runs the job now, as an extra run. Cron times stay as they are, but a period and the minimum distance (atLeast) count from this run.',
    verb: AccessVerb.FORCE,
    call: 'runSchedule',
  },
  {
    title: 'Pause',
    effect:
      'No run begins until you resume it. Cron times that pass meanwhile are skipped, unless late runs queue. A run in progress is asked to stop.',
    verb: AccessVerb.FORCE,
    call: 'suspend',
  },
  { title: 'Resume', effect: 'Its runs begin again.', verb: AccessVerb.FORCE, call: 'resume' },
]

export function runAgain(dueMs: number): InterventionChoice {
  return {
    title: 'Run again',
    effect: `One of its hosts runs the job for ${dueTimeText(dueMs)} again, from its beginning. Unless the job is idempotent, first check what the failed run has done.`,
    verb: AccessVerb.FORCE,
    call: 'runSchedule',
    dueMs,
  }
}

/** Returns the interventions that the user may make. Without access control, that is all of them. */
export async function allowedInterventions(
  nodes: Nodes,
  name: string,
  choices: readonly InterventionChoice[],
): Promise<readonly InterventionChoice[]> {
  const mayUse = async (verb: AccessVerb): Promise<boolean> => {
    const { allowed, enabled } = await nodes.call(CALLS.checkAccess, {
      user: '',
      roles: [],
      verb,
      resource: name,
    })
    return allowed || !enabled
  }
  const [asks, forces] = await Promise.all([mayUse(AccessVerb.RELEASE_OTHERS), mayUse(AccessVerb.FORCE)])
  return choices.filter(({ verb }) => (verb === AccessVerb.FORCE ? forces : asks))
}

interface InterventionTarget {
  readonly name: string
  /** The fencing token of the claim to release. 0 means all holders, and is refused for a forced release. */
  readonly token: number
  /** A note that is shown to the holders. */
  readonly note: string
}

/**
 * Resolves with a message if the page would not otherwise show the result. Rejects if the cluster refuses, or
 * the claim has already ended.
 */
export async function intervene(
  nodes: Nodes,
  { call, dueMs }: InterventionChoice,
  { name, token, note }: InterventionTarget,
): Promise<string | undefined> {
  if (call === 'forceRelease' && token === 0) throw new Error('nothing was done: choose a holder')
  const key = 1 + Math.floor(Math.random() * KEY_MAX)
  const { session } = await nodes
    .call(CALLS.openSession, { ttlMs: SESSION_TTL_MS, label: 'web page', key, forInterventions: true })
    .catch((cause: Error) => Promise.reject(new Error(`nothing was done: ${cause.message}`, { cause })))
  const numbers = { session, slot: 0, seq: 1, name, note }
  let count: number | undefined
  try {
    if (call === 'suspend') await nodes.call(CALLS.suspend, { ...numbers, forMs: 0 })
    else if (call === 'resume') await nodes.call(CALLS.resume, numbers)
    else if (call === 'runSchedule') return await startRun(nodes, numbers, dueMs)
    else count = (await nodes.call(CALLS[call], { ...numbers, token })).count
  } catch (cause) {
    if (!mayHaveBeenDone(cause)) throw cause
    const advice =
      call === 'runSchedule' ? 'look at the runs before you press again' : 'it is safe to press again'
    throw new Error(`this may or may not have been done (${(cause as Error).message}); ${advice}`, { cause })
  } finally {
    readAgain()
    // Ignore a failure, because the session expires by itself.
    await nodes.call(CALLS.closeSession, { session }).catch(() => undefined)
  }
  if (count === 0) throw new Error('nothing was done: that claim has ended in the meantime')
  if (call !== 'requestRelease') return undefined
  return `Asked ${formatCount(count!, 'holder')} to release it. A holder can ignore this.`
}

async function startRun(
  nodes: Nodes,
  request: RunScheduleRequest,
  dueMs: number | undefined,
): Promise<string> {
  const { name } = request
  const reply = await nodes.call(
    CALLS.runSchedule,
    dueMs === undefined ? request : { ...request, name: '', earlier: { name, dueMs } },
  )
  return `A run${reply.dueMs === 0 ? '' : ` for ${dueTimeText(reply.dueMs)}`} is due now.`
}
