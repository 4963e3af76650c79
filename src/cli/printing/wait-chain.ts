import type { ClaimInfo, NameInfo } from '../../client/index.js'

/** A holder of a name, and what its session waits for. */
export interface WaitingHolder {
  readonly holder: ClaimInfo
  readonly waits: readonly Wait[]
  /** Why `waits` is empty although it waits: those are shown at an earlier holder, or lead back to this one. */
  readonly repeated: { readonly text: string; readonly isCircle: boolean } | undefined
}

const SHOWN = { text: 'What it waits for is shown above.', isCircle: false }
const CIRCLE = {
  text: 'These clients wait for each other: none continues before one of them gives up.',
  isCircle: true,
}

interface Wait {
  readonly waiter: ClaimInfo
  readonly state: NameInfo
  readonly holders: readonly WaitingHolder[]
}

/** The holders of a name, what they wait for, who holds that, and so on. `names`: all that are in use, with all waiters. */
export function waitChain(state: NameInfo, names: readonly NameInfo[]): WaitingHolder[] {
  const waitsOf = new Map<number, Omit<Wait, 'holders'>[]>()
  for (const other of names)
    for (const waiter of other.waiters) {
      const waits = waitsOf.get(waiter.sessionId) ?? []
      waits.push({ state: other, waiter })
      waitsOf.set(waiter.sessionId, waits)
    }
  const shown = new Set<number>()
  const holdersOf = (name: NameInfo, above: readonly number[]): WaitingHolder[] =>
    name.holders.map((holder) => {
      const { sessionId } = holder
      // Other tasks of the same client may wait for what it holds.
      const waits = (waitsOf.get(sessionId) ?? []).filter((wait) => wait.state.name !== name.name)
      if (waits.length > 0 && shown.has(sessionId))
        return { holder, waits: [], repeated: above.includes(sessionId) ? CIRCLE : SHOWN }
      shown.add(sessionId)
      const path = [...above, sessionId]
      const followed = waits.map((wait) => ({ ...wait, holders: holdersOf(wait.state, path) }))
      return { holder, repeated: undefined, waits: followed }
    })
  return holdersOf(state, [])
}
