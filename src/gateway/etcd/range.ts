import { KEY_LIMITS, type QueueQuery, type QueueState } from '../../protocol/key-calls.js'
import { notServed, OTHER_KEYS, WAITER_GONE } from './etcd-error.js'
import { prefixOf } from './key-names.js'
import { EMPTY, gateOf, headerAt, keyValueOf } from './view.js'
import {
  type EtcdKeyValue,
  type EtcdRangeRequest,
  type EtcdRangeResponse,
  EtcdSortOrder,
  EtcdSortTarget,
} from './wire/etcd.js'

/** One below the core's limit, because `prefixQuery` also reads the caller's own key. */
const LISTED_MAX = KEY_LIMITS.listedMax - 1

/** @throws EtcdError if the range uses an unsupported option */
export function checkRange(range: EtcdRangeRequest): void {
  if (range.revision > 0) throw notServed('a read at a given revision')
  if (range.minModRevision !== 0 || range.maxModRevision !== 0 || range.minCreateRevision !== 0)
    throw notServed('a filter other than max_create_revision')
  if (range.maxCreateRevision < 0) throw notServed('a negative max_create_revision')
}

/**
 * Converts a prefix range to a query of one name's queue. The range must be sorted by create revision, as in
 * etcd's lock recipes.
 *
 * A waiter asks for the newest key before its own, and holds the lock if there is none. The query also reads
 * the waiter's own key, because most clients don't check that it still exists.
 * @throws EtcdError
 */
export function prefixQuery(range: EtcdRangeRequest): QueueQuery {
  const prefix = prefixOf(range.key, range.rangeEnd)
  if (range.sortTarget !== EtcdSortTarget.CREATE || EtcdSortOrder[range.sortOrder] === undefined)
    throw notServed('a range that is not sorted by create revision')
  const order = range.sortOrder === EtcdSortOrder.DESCEND ? 'newestFirst' : 'oldestFirst'
  const createRevisionMax = range.maxCreateRevision && range.maxCreateRevision + 1
  return { ...prefix, order, createRevisionMax, limit: Math.min(limitOf(range), LISTED_MAX) + 1 }
}

/**
 * Builds a prefix range's response from `queue`. The range is refused if the prefix covers keys of other
 * locks, which can't be shown. A contender for this name is exempt, because those keys don't affect it. It is
 * recognized by `isOfContender`, or by its key's create revision.
 * @param isOfContender true if the range's Txn puts a queue key of the name
 * @throws EtcdError
 */
export function prefixRange(
  range: EtcdRangeRequest,
  { name, order, createRevisionMax }: QueueQuery,
  queue: QueueState,
  revision: number,
  isOfContender: boolean,
): EtcdRangeResponse {
  const older = queue.keys.filter(({ createRevision }) => createRevision !== createRevisionMax)
  if (queue.hasOthers && !isOfContender && older.length === queue.keys.length) throw OTHER_KEYS
  const found = older.map((state) => keyValueOf(name, state)!)
  const gate = gateOf(name, queue)
  if (gate !== undefined) found.splice(order === 'oldestFirst' ? 0 : found.length, 0, gate)
  if (createRevisionMax > 0 && gate === undefined && queue.keys.length === 0) throw WAITER_GONE
  const limit = limitOf(range)
  const more = found.length > limit || queue.hasMore
  if (queue.hasMore && limit > LISTED_MAX) throw notServed(`a range of more than ${LISTED_MAX} keys`)
  return rangeResponse(range, found.slice(0, limit), revision, queue.count + (gate ? 1 : 0), more)
}

export function keyRange(
  range: EtcdRangeRequest,
  found: EtcdKeyValue | undefined,
  revision: number,
): EtcdRangeResponse {
  const isShown = found !== undefined && found.createRevision <= (range.maxCreateRevision || Infinity)
  return rangeResponse(range, isShown ? [found] : [], revision, found ? 1 : 0, false)
}

/**
 * True if the range asks only for the holder. The result of putting a queue key can answer that without a
 * read.
 */
export function asksForHolder(range: EtcdRangeRequest): boolean {
  const { sortOrder, maxCreateRevision, countOnly } = range
  return limitOf(range) === 1 && sortOrder !== EtcdSortOrder.DESCEND && maxCreateRevision === 0 && !countOnly
}

function limitOf({ limit, countOnly }: EtcdRangeRequest): number {
  return countOnly ? 1 : Number(limit) > 0 ? Number(limit) : Infinity
}

function rangeResponse(
  { countOnly, keysOnly }: EtcdRangeRequest,
  found: EtcdKeyValue[],
  revision: number,
  count: number,
  more: boolean,
): EtcdRangeResponse {
  const kvs = countOnly ? [] : keysOnly ? found.map((kv) => ({ ...kv, value: EMPTY })) : found
  return { header: headerAt(revision), kvs, more: more && !countOnly, count }
}
