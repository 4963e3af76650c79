import type { HeldClaim } from '../../../client/handles/held-claim.js'
import type { Held } from '../../../client/index.js'

/** What a command runs under: one claim, or several that are kept and released together. */
export interface JobLocks
  extends Pick<Held, 'name' | 'names' | 'token' | 'signal' | 'remainingMs' | 'assertHeld' | 'release'> {
  readonly permitNumbers?: readonly number[]
  /** The token of each name, if they differ. */
  readonly tokens?: readonly number[]
  /** The claims, if there are several. */
  readonly locks?: readonly Held[]
  onReleaseRequested(listener: (note: string) => void): unknown
}

/** Returns the client's own handles. */
export function claimsOf(held: JobLocks): readonly HeldClaim[] {
  return (held.locks ?? [held]) as readonly HeldClaim[]
}

/** It is lost as soon as one of the locks is. There must be at least one. */
export function heldTogether(locks: readonly Held[]): JobLocks {
  return {
    locks,
    name: locks[0]!.name,
    token: locks[0]!.token,
    names: locks.map(({ name }) => name),
    tokens: locks.map(({ token }) => token),
    signal: AbortSignal.any(locks.map(({ signal }) => signal)),
    get remainingMs() {
      return Math.min(...locks.map(({ remainingMs }) => remainingMs))
    },
    assertHeld() {
      for (const lock of locks) lock.assertHeld()
    },
    onReleaseRequested: (listener) => locks.map((lock) => lock.onReleaseRequested(listener)),
    async release(options) {
      const outcomes = await Promise.all(locks.map((lock) => lock.release(options)))
      return outcomes.includes('lost') ? 'lost' : 'released'
    },
  }
}
