/**
 * - `live`: its session holds the claim.
 * - `releasing`: a release with effects has no reply yet, and the cluster may refuse them.
 * - `kept`: a shutdown has aborted its signal, but keeps the claim for its work. It can still be released with effects.
 * - `keptReleasing`: it is both aborted and being released.
 * - `cutOff`: its session was closed before the program released it.
 * - `released`, `lost`: as for a program.
 */
export type HandleState = 'live' | 'releasing' | 'kept' | 'keptReleasing' | 'cutOff' | 'released' | 'lost'

/** A release without effects cannot be refused, so it counts as confirmed at once. `abort` and `close` are the steps of a shutdown. */
export type HandleEvent = 'release' | 'confirm' | 'refuse' | 'lose' | 'abort' | 'close'

/** Other events change nothing. */
const TRANSITIONS: Record<HandleState, Partial<Record<HandleEvent, HandleState>>> = {
  live: { release: 'releasing', confirm: 'released', lose: 'lost', abort: 'kept', close: 'cutOff' },
  releasing: {
    confirm: 'released',
    refuse: 'live',
    lose: 'lost',
    abort: 'keptReleasing',
    close: 'keptReleasing',
  },
  kept: { release: 'keptReleasing', confirm: 'released', lose: 'lost', close: 'cutOff' },
  keptReleasing: { confirm: 'released', refuse: 'kept', lose: 'lost' },
  cutOff: {},
  released: {},
  lost: {},
}

export function stateAfter(state: HandleState, event: HandleEvent): HandleState {
  return TRANSITIONS[state][event] ?? state
}

/** True if the handle protects nothing any more, whatever happens to its session. */
export function hasEnded(state: HandleState): boolean {
  return state !== 'live' && state !== 'releasing'
}

/** True if the cluster has its claim, as far as this client knows, and no release is on its way. */
export function isHolding(state: HandleState): boolean {
  return state === 'live' || state === 'kept'
}

/** True if no event changes it any more. */
export function isOver(state: HandleState): boolean {
  return state === 'cutOff' || state === 'released' || state === 'lost'
}
