/**
 * Deletes the records of finished keys for an operator. A prefix may have millions, so a node finds them in
 * its own state, a page at a time, and proposes only the keys of each page. The machine checks each key
 * again.
 */
import { MARKERS } from '../../protocol/schema/work-keys.js'
import { workOfName } from '../backlog/budget.js'
import type { ClaimLifecycle } from '../claims/claim-lifecycle.js'
import type { CommandReply, ForgetResults, Principal } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { belongsToOtherKey, markOf } from './released-keys.js'

export interface DoneKeysQuery {
  readonly prefix: string
  /** Only records with an id above `after` and at most `upTo` are searched. */
  readonly after: number
  readonly upTo: number
  /** Only keys on which this principal has the permission `force` are returned. */
  readonly principal: Principal
}

export interface DoneKeysPage {
  /** The keys, which are few enough for one `forgetResults` command. */
  readonly keys: readonly string[]
  /** The `after` of the next page; 0 if this is the last one. */
  readonly next: number
}

export function forgetResults(lifecycle: ClaimLifecycle, { keys, upTo, by }: ForgetResults): CommandReply {
  const denied = lifecycle.access.rules.check(by, 'force', keys)
  if (denied !== undefined) return denied
  const done = keys.filter((key) => isForgettable(lifecycle, key, upTo))
  for (const key of done) lifecycle.endAttribute(lifecycle.claims.queues.get(key)!.storedResult!)
  return { kind: 'done', count: done.length }
}

/**
 * Pages are ordered by record id and not by key, so that `next` reveals no name that the caller may not read.
 */
export function findDoneKeys(lifecycle: ClaimLifecycle, query: DoneKeysQuery): DoneKeysPage {
  const { prefix, after, upTo, principal } = query
  const keys: string[] = []
  let [looks, work] = [0, 0]
  for (const { id, kind, name } of lifecycle.nameAttributes.values(after + 1)) {
    if (id > upTo) break
    const isMatch = kind === 'storedResult' && name.startsWith(prefix)
    if (isMatch) work += workOfName(name)
    if (work > LIMITS.forgottenKeysMax || ++looks > LIMITS.recordsSkippedMax) return { keys, next: id - 1 }
    if (!isMatch || !isForgettable(lifecycle, name, upTo)) continue
    if (lifecycle.access.rules.authorize(principal, 'force', name).isAllowed) keys.push(name)
  }
  return { keys, next: 0 }
}

/**
 * True if the key's work is done and its record may be deleted. A record with waiters stays, so that they get
 * the result.
 */
function isForgettable(lifecycle: ClaimLifecycle, key: string, upTo: number): boolean {
  const queue = lifecycle.claims.queues.get(key)
  const record = queue?.storedResult
  if (record === undefined || record.id > upTo || record.data === MARKERS.unknown) return false
  return queue!.waiting.count === 0 && !belongsToOtherKey(record) && markOf(lifecycle, key) === undefined
}
