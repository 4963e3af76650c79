import type { ClaimInfo, NameInfo } from '../../client/index.js'

/** A holder of a name, and what its session waits for. */
export interface WaitingHolder {
  readonly holder: ClaimInfo
  readonly waits: readonly ChainWait[]
  /** Why `waits` is left empty: the session's waits are shown at an earlier holder, or form a cycle. */
  readonly repeated: { readonly text: string; readonly isCircle: boolean } | undefined
}

const SHOWN = { text: 'What it waits for is shown above.', isCircle: false }
const CIRCLE = {
  text: 'These clients wait for each other: none continues before one of them gives up.',
  isCircle: true,
}
/** The depth is limited because indentation makes a chain's text grow quadratically. */
const DEPTH_MAX = 50

/** The requests of one session for one name. */
interface QueuedRequests {
  /** The session's first request in the queue. */
  readonly waiter: ClaimInfo
  readonly state: NameInfo
  count: number
}

interface ChainWait extends QueuedRequests {
  readonly holders: readonly WaitingHolder[]
  /** Why `holders` is empty although the name is held. */
  readonly omission?: string
}

/**
 * Returns the holders of a name, what they wait for, who holds that, and so on. `names` lists the names in
 * use, with all their waiters. A session's waits appear only once, as do the holders of a shared name.
 */
export function waitChain(state: NameInfo, names: readonly NameInfo[]): WaitingHolder[] {
  const requestsOf = requestsBySession(names)
  const shownSessions = new Set<number>()
  /** The holders of each name that is already shown, by session. */
  const shownNames = new Map<string, ReadonlyMap<number, ClaimInfo>>()

  const follow = (holder: ClaimInfo, name: string, above: readonly number[]): WaitingHolder => {
    const { sessionId } = holder
    const requests = requestsOf.get(sessionId) ?? new Map<string, QueuedRequests>()
    // Ignore waits for `name` itself, which come from other tasks of the holder.
    if (requests.size > Number(requests.has(name)) && shownSessions.has(sessionId))
      return { holder, waits: [], repeated: above.includes(sessionId) ? CIRCLE : SHOWN }
    shownSessions.add(sessionId)
    const others = [...requests.values()].filter((each) => each.state.name !== name)
    const waits = others.map((each) => ({ ...each, ...holdersOf(each.state, [...above, sessionId]) }))
    return { holder, waits, repeated: undefined }
  }

  const holdersOf = (
    { name, holders }: NameInfo,
    above: readonly number[],
  ): Pick<ChainWait, 'holders' | 'omission'> => {
    if (holders.length > 0 && above.length >= DEPTH_MAX)
      return { holders: [], omission: 'The chain goes on at this name.' }
    const shown = shownNames.get(name)
    if (shown === undefined) shownNames.set(name, new Map(holders.map((each) => [each.sessionId, each])))
    if (shown === undefined || holders.length < 2)
      return { holders: holders.map((holder) => follow(holder, name, above)) }
    const closing = above.find((sessionId) => shown.has(sessionId))
    if (closing !== undefined) return { holders: [follow(shown.get(closing)!, name, above)] }
    return { holders: [], omission: 'Its holders are shown where this name first appears.' }
  }

  return [...holdersOf(state, []).holders]
}

function requestsBySession(names: readonly NameInfo[]): Map<number, Map<string, QueuedRequests>> {
  const bySession = new Map<number, Map<string, QueuedRequests>>()
  for (const state of names)
    for (const waiter of state.waiters) {
      const byName = bySession.get(waiter.sessionId) ?? new Map<string, QueuedRequests>()
      const requests = byName.get(state.name) ?? { waiter, state, count: 0 }
      requests.count++
      bySession.set(waiter.sessionId, byName.set(state.name, requests))
    }
  return bySession
}
