/**
 * How an operator deletes the records of keys that are done. A prefix may have millions of them, so a node finds them in its own
 * state, a page at a time, and the log has only the keys of each page. The machine checks each of those again.
 */
import { MARKERS } from '../../protocol/schema/work-keys.js'
import { workOfName } from '../backlog/budget.js'
import type { ClaimLifecycle } from '../claims/claim-lifecycle.js'
import type { CommandReply, ForgetResults, Principal } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { belongsToOtherKey, markOf } from './released-keys.js'

export interface DoneKeysQuery {
  readonly prefix: string
  /** The ids of the records are greater than `after`, and at most `upTo`. */
  readonly after: number
  readonly upTo: number
  /** Only keys for which it has the permission `force` are found. */
  readonly principal: Principal
}

export interface DoneKeysPage {
  /** They fit into one command. */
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

/** The pages follow the ids of the records and not their keys, so `next` reveals no name that the caller may not read. */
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

/** A key that runs has no stored result. Callers that still wait for a result get it first. */
function isForgettable(lifecycle: ClaimLifecycle, key: string, upTo: number): boolean {
  const queue = lifecycle.claims.queues.get(key)
  const record = queue?.storedResult
  if (record === undefined || record.id > upTo || record.data === MARKERS.unknown) return false
  return queue!.waiting.count === 0 && !belongsToOtherKey(record) && markOf(lifecycle, key) === undefined
}
