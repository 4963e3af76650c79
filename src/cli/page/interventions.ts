import { AccessVerb } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { CALLS } from './calls.js'
import type { Nodes } from './nodes.js'

/** What a user can do about a name that others hold. */
export interface InterventionChoice {
  readonly title: string
  /** What will happen. */
  readonly effect: string
  readonly verb: AccessVerb
  readonly call: 'requestRelease' | 'forceRelease' | 'suspend' | 'resume'
}

const SESSION_TTL_MS = 10_000
const KEY_MAX = 2 ** 52

const INTERVENTIONS: readonly InterventionChoice[] = [
  {
    title: 'Request release',
    effect: 'The holders are asked to release it. They keep it until they do.',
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
      'This cannot be undone. The holders lose it now, and the next in the queue gets it. A holder that is still working is stopped only by its fencing token.',
    verb: AccessVerb.FORCE,
    call: 'forceRelease',
  },
]

/** Those that the user may do. Without access control, all. */
export async function allowedInterventions(
  nodes: Nodes,
  name: string,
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
  return INTERVENTIONS.filter(({ verb }) => (verb === AccessVerb.FORCE ? forces : asks))
}

/** What an intervention is aimed at. */
interface InterventionTarget {
  readonly name: string
  /** The claim to release; 0: those of all holders. */
  readonly token: number
  /** Shown to the holders. */
  readonly note: string
}

/** Rejects if the cluster refuses, or if there is nothing to release any more. */
export async function intervene(
  nodes: Nodes,
  { call }: InterventionChoice,
  { name, token, note }: InterventionTarget,
): Promise<void> {
  const key = 1 + Math.floor(Math.random() * KEY_MAX)
  const { session } = await nodes.call(CALLS.openSession, {
    ttlMs: SESSION_TTL_MS,
    label: 'web page',
    key,
    forInterventions: true,
  })
  const numbers = { session, slot: 0, seq: 1, name, note }
  try {
    if (call === 'suspend') await nodes.call(CALLS.suspend, { ...numbers, forMs: 0 })
    else if (call === 'resume') await nodes.call(CALLS.resume, numbers)
    else if ((await nodes.call(CALLS[call], { ...numbers, token })).count === 0)
      throw new Error('nothing was done: that claim has ended in the meantime')
  } finally {
    // If this fails, the session expires by itself, and the outcome is the same.
    await nodes.call(CALLS.closeSession, { session }).catch(() => undefined)
  }
}
