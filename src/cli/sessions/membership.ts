import { type Held, LockLostError } from '../../client/index.js'
import { type FollowedStay, ON_JOINED } from '../../client/primitives/groups/group.js'
import { isOutage } from '../../client/primitives/repeat.js'
import type { JobLocks } from '../jobs/wrapper/job-locks.js'
import { printInBackground } from '../printing/background.js'
import type { CliSession } from './session.js'

/**
 * Joins a group, and resolves with a membership that rejoins after each loss. Members exclude nobody, so the
 * command may keep running meanwhile. Rejects after a signal, or if the first join is refused.
 */
export async function stayInGroup(
  { keeper, waiting }: CliSession,
  name: string,
  data: string,
  label: string,
): Promise<JobLocks> {
  const first = Promise.withResolvers<Held>()
  const leaving = new AbortController()
  let current: Held | undefined
  let onRequest: ((note: string) => void) | undefined
  keeper.onReport(({ topic, message }) => {
    if (topic === 'failingMembership') printInBackground(message)
  })
  const options: FollowedStay = {
    label,
    signal: AbortSignal.any([waiting.signal, leaving.signal]),
    onError(error) {
      if (error instanceof LockLostError)
        printInBackground(`the membership of "${name}" was lost: ${error.reason}; joining again`)
      else if (current === undefined && !isOutage(error)) leaving.abort(error)
    },
    [ON_JOINED](membership) {
      if (current !== undefined) printInBackground(`joined "${name}" again, with token ${membership.token}`)
      current = membership
      membership.onReleaseRequested((note) => onRequest?.(note))
      first.resolve(membership)
    },
  }
  keeper
    .group(name)
    .stay(data, options)
    .then(() => first.reject(options.signal!.reason), first.reject)
  return {
    name,
    names: [name],
    token: (await first.promise).token,
    signal: new AbortController().signal,
    remainingMs: Number.POSITIVE_INFINITY,
    get locks() {
      return [current!]
    },
    assertHeld() {},
    onReleaseRequested(listener) {
      onRequest = listener
    },
    release() {
      leaving.abort()
      return current!.release()
    },
  }
}
