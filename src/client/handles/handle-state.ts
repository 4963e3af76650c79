/**
 * The internal state of a handle.
 *
 * - `live`: its session holds the claim.
 * - `releasing`: a release with effects, which the cluster may refuse, has no reply yet.
 * - `kept`: a shutdown has aborted its signal, but keeps the claim for its work.
 * - `keptReleasing`: it is both `kept` and `releasing`.
 * - `cutOff`: its session was closed before the program released it.
 * - `released`, `lost`: as in `LockState`.
 */
export type HandleState = 'live' | 'releasing' | 'kept' | 'keptReleasing' | 'cutOff' | 'released' | 'lost'

/**
 * What can happen to a handle. `release` is a release with `ReleaseEffects`; a plain one cannot be refused,
 * so it is `confirm` at once. `abort` and `close` are the steps of a shutdown.
 */
export type HandleEvent = 'release' | 'confirm' | 'refuse' | 'lose' | 'abort' | 'close'

/** An event that is not listed leaves the state unchanged. */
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

/** True if the program may no longer rely on the handle, whatever happens to its session. */
export function hasEnded(state: HandleState): boolean {
  return state !== 'live' && state !== 'releasing'
}

/** True if the claim is held as far as this client knows, and no release is in progress. */
export function isHolding(state: HandleState): boolean {
  return state === 'live' || state === 'kept'
}

export function isOver(state: HandleState): boolean {
  return state === 'cutOff' || state === 'released' || state === 'lost'
}
