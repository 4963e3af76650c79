import type { HeldClaim } from '../../../client/handles/held-claim.js'
import type { Held } from '../../../client/index.js'

/** What a command runs under: one claim, or several that are kept and released together. */
export interface JobLocks
  extends Pick<Held, 'name' | 'names' | 'token' | 'signal' | 'remainingMs' | 'assertHeld' | 'release'> {
  readonly permitNumbers?: readonly number[]
  /** The token of each name, if the names have separate claims. */
  readonly tokens?: readonly number[]
  readonly locks?: readonly Held[]
  onReleaseRequested(listener: (note: string) => void): unknown
}

/** Returns the client library's handles behind `held`. */
export function claimsOf(held: JobLocks): readonly HeldClaim[] {
  return (held.locks ?? [held]) as readonly HeldClaim[]
}

/** Combines one or more locks. The result is lost as soon as any of them is. */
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
