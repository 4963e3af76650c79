/**
 * etcd's KV service. Range, Put and DeleteRange are Txns of one operation.
 *
 * A Txn is evaluated against a guess of its keys' states. If it writes, one compare-and-swap checks the guess
 * and commits the writes. If the guess was wrong, the Txn is evaluated again. The usual acquire or release
 * therefore needs no read. No reply is based on an unchecked guess.
 */
import type {
  KeysSnapshot,
  KeyWrite,
  QueueQuery,
  SwapRequest,
  SwapResponse,
  WrittenKey,
} from '../../protocol/key-calls.js'
import { STATUS } from '../../protocol/refusal.js'
import { isTrueOf } from './compare.js'
import { ETCD_ERRORS, EtcdError, lockkeeperError, notServed } from './etcd-error.js'
import type { KeyCore } from './key-core.js'
import { GATE } from './key-names.js'
import { asksForHolder, keyRange, prefixRange } from './range.js'
import { seenOf, type TxnKey } from './txn-key.js'
import { TxnKeys } from './txn-keys.js'
import { EMPTY, gateOf, headerAt, isMadeUp } from './view.js'
import type {
  EtcdDeleteRequest,
  EtcdDeleteResponse,
  EtcdKeyValue,
  EtcdOperation,
  EtcdOperationResult,
  EtcdPutRequest,
  EtcdPutResponse,
  EtcdRangeRequest,
  EtcdRangeResponse,
  EtcdTxnRequest,
  EtcdTxnResponse,
} from './wire/etcd.js'

/** A Txn gives up after this many conflicts. */
const SWAPS_MAX = 16
const REMOVE: KeyWrite = { kind: 'remove' }
const IN_USE = lockkeeperError(
  STATUS.FAILED_PRECONDITION,
  'the name is in use by another kind of client, and its key can’t be put; wait until it is free',
)
const TWO_LOCKS = lockkeeperError(
  STATUS.FAILED_PRECONDITION,
  'the key stands both for a lock of its own and for a contender with the lease at its end; nothing was done; use another lease',
)
const OTHER_READING = notServed('moving a key to or from the lease with whose id it ends')
const NOT_CHECKED = notServed('a put that creates a key without comparing it in a Txn')
const NOT_ATOMIC = notServed('a Txn that writes, and also reads a prefix or its gate')

interface TxnPlan {
  readonly succeeded: boolean
  readonly operations: readonly EtcdOperation[]
  readonly writes: ReadonlyMap<TxnKey, KeyWrite>
}

/**
 * A key that exists both as a queue key and as a raw key fails the Txn, unless `meansQueueKeys` selects the
 * queue key.
 */
export async function txn(
  core: KeyCore,
  request: EtcdTxnRequest,
  meansQueueKeys = false,
): Promise<EtcdTxnResponse> {
  let keys = new TxnKeys(request)
  const isTried = keys.assumeUsual(request)
  if (isTried) {
    const response = await new TxnEvaluation(core, request, keys).attempt()
    if (response !== undefined) return response
    keys = new TxnKeys(request)
  }
  return await new TxnEvaluation(core, request, keys).run(meansQueueKeys, isTried)
}

export async function range(core: KeyCore, value: EtcdRangeRequest): Promise<EtcdRangeResponse> {
  return (await single(core, { $case: 'range', value })) as EtcdRangeResponse
}

export async function put(core: KeyCore, value: EtcdPutRequest): Promise<EtcdPutResponse> {
  return (await single(core, { $case: 'put', value })) as EtcdPutResponse
}

export async function deleteRange(core: KeyCore, value: EtcdDeleteRequest): Promise<EtcdDeleteResponse> {
  return (await single(core, { $case: 'delete', value })) as EtcdDeleteResponse
}

async function single(core: KeyCore, request: EtcdOperation['request']): Promise<unknown> {
  const { results } = await txn(core, { compares: [], success: [{ request }], failure: [] })
  return results[0]!.response!.value
}

class TxnEvaluation {
  readonly #core: KeyCore
  readonly #request: EtcdTxnRequest
  readonly #keys: TxnKeys
  /**
   * The complete, linearizable read that the keys' states come from. Undefined while they are only guessed.
   */
  #confirmed: KeysSnapshot | undefined

  constructor(core: KeyCore, request: EtcdTxnRequest, keys: TxnKeys) {
    this.#core = core
    this.#request = request
    this.#keys = keys
  }

  /**
   * Tries the Txn without a read. Resolves with undefined if nothing was written, as when the guess was
   * wrong.
   */
  async attempt(): Promise<EtcdTxnResponse | undefined> {
    const plan = this.#plan()
    if (plan instanceof EtcdError || plan.writes.size === 0) return undefined
    const reply = await this.#swap(plan, { isTentative: true })
    return reply.outcome === 'applied' ? this.#respondToSwap(plan, reply) : undefined
  }

  /** `isCounted` is true if an earlier `attempt()` has been charged to the user's rate limit. */
  async run(meansQueueKeys: boolean, isCounted: boolean): Promise<EtcdTxnResponse> {
    const { hasWrites, claims, mayHaveHiddenReadings } = this.#keys
    if (!hasWrites) await this.#read(true, mayHaveHiddenReadings)
    else if (mayHaveHiddenReadings) await this.#guessVisible()
    else if (claims.some(({ hasGuess }) => !hasGuess)) await this.#read(false)
    for (let swaps = 0; swaps < SWAPS_MAX;) {
      const plan = !meansQueueKeys && this.#isAmbiguous() ? TWO_LOCKS : this.#plan()
      if (!(plan instanceof EtcdError) && plan.writes.size > 0) {
        const reply = await this.#swap(plan, isCounted && swaps === 0 ? { requests: 0 } : {})
        if (reply.outcome === 'applied') return this.#respondToSwap(plan, reply)
        this.#keys.assume(reply.keys)
        this.#confirmed = this.#keys.prefixes.size === 0 ? { ...reply, queues: [] } : undefined
        swaps++
      } else if (this.#confirmed === undefined) await this.#read(true)
      else if (plan instanceof EtcdError) throw plan
      else return this.#respond(plan, this.#confirmed.revision, new Map())
    }
    throw ETCD_ERRORS.tooManyRequests
  }

  /**
   * Finds out which of the keys' claims the client may see. It skips the queues, which a contender may lack
   * permission to read.
   */
  async #guessVisible(): Promise<void> {
    const keys = this.#keys.readings.map(({ id }) => id)
    const query = { keys, queues: [], omitsRefused: true, isConfirmed: false }
    this.#keys.assumeVisible(await this.#core.call('readKeys', query))
  }

  async #read(isConfirmed: boolean, omitsRefused = false): Promise<void> {
    const { readings, gates, prefixes, queues } = this.#keys
    const keys = readings.map(({ id }) => id)
    const snapshot = await this.#core.call('readKeys', { keys, queues, isConfirmed, omitsRefused })
    this.#keys.assumeVisible(snapshot)
    for (const [k, gate] of gates.entries())
      gate.found = gateOf(gate.id!.name, snapshot.queues[prefixes.size + k]!)
    const isComplete = this.#keys.readings.length === snapshot.keys.length
    this.#confirmed = isConfirmed && isComplete ? snapshot : undefined
  }

  /**
   * True if a key could stand for another lock, which the client would mistake for its own place in the
   * queue.
   */
  #isAmbiguous(): boolean {
    const { claims, prefixes } = this.#keys
    return claims.some(
      (key) => key.existsTwice || (key.isShadowed && (prefixes.size > 0 || isMadeUp(key.found!))),
    )
  }

  /** Returns an error if the branch can't be performed in the assumed state. */
  #plan(): TxnPlan | EtcdError {
    const { compares, success, failure } = this.#request
    const succeeded = compares.every((compare) => isTrueOf(compare, this.#keys.get(compare.key).found))
    const operations = succeeded ? success : failure
    const writes = new Map<TxnKey, KeyWrite>()
    let isAtomic = this.#keys.gates.length === 0
    for (const { request } of operations) {
      if (request!.$case === 'range') {
        const query = this.#keys.prefixes.get(request!.value)
        isAtomic &&= query === undefined || (asksForHolder(request!.value) && !!contenderOf(query, writes))
        continue
      }
      const key = this.#keys.get(request!.value.key)
      const write = request!.$case === 'put' ? putOf(request!.value, key) : removalOf(key)
      if (write instanceof EtcdError) return write
      if (write !== undefined) writes.set(key, write)
    }
    return isAtomic || writes.size === 0 ? { succeeded, operations, writes } : NOT_ATOMIC
  }

  #swap(plan: TxnPlan, terms: Pick<SwapRequest, 'isTentative' | 'requests'>): Promise<SwapResponse> {
    const keys = this.#keys.readings.map((reading) => {
      const { key, id } = reading
      const write = id === key.id ? plan.writes.get(key) : undefined
      return { name: id.name, key: id.key, seen: seenOf(reading), write }
    })
    return this.#core.call('swap', { keys, label: this.#core.label, ...terms })
  }

  #respondToSwap(plan: TxnPlan, reply: SwapResponse & { outcome: 'applied' }): EtcdTxnResponse {
    const written = new Map<TxnKey, WrittenKey>()
    for (const [k, { key, id }] of this.#keys.readings.entries())
      if (id === key.id) written.set(key, reply.keys[k]!)
    return this.#respond(plan, reply.revision, written)
  }

  /** Builds the response to the plan's operations, in order. `written` is empty if there was no swap. */
  #respond(plan: TxnPlan, revision: number, written: ReadonlyMap<TxnKey, WrittenKey>): EtcdTxnResponse {
    const header = headerAt(revision)
    const resultOf = ({ request }: EtcdOperation): EtcdOperationResult['response'] => {
      if (request!.$case === 'range')
        return { $case: 'range', value: this.#range(request!.value, revision, written) }
      const key = this.#keys.get(request!.value.key)
      const before = plan.writes.has(key) ? key.found : undefined
      const prevKv = request!.value.prevKv ? before : undefined
      if (request!.$case === 'put') {
        key.found = afterPut(request!.value, before, written.get(key)!.revision)
        return { $case: 'put', value: { header, prevKv } }
      }
      if (before !== undefined) key.found = undefined
      return { $case: 'delete', value: { header, deleted: before ? 1 : 0, prevKvs: prevKv ? [prevKv] : [] } }
    }
    const results = plan.operations.map((operation) => ({ response: resultOf(operation) }))
    return { header, succeeded: plan.succeeded, results }
  }

  #range(
    request: EtcdRangeRequest,
    revision: number,
    written: ReadonlyMap<TxnKey, WrittenKey>,
  ): EtcdRangeResponse {
    const { prefixes } = this.#keys
    const query = prefixes.get(request)
    if (query === undefined) return keyRange(request, this.#keys.get(request.key).found, revision)
    if (written.size === 0) {
      const queue = this.#confirmed!.queues[[...prefixes.keys()].indexOf(request)]!
      const isOfContender = this.#keys.claims.some(
        ({ putId }) => putId?.name === query.name && putId.key !== '',
      )
      return prefixRange(request, query, queue, revision, isOfContender)
    }
    // Derive the holder from the swap. A later read could show the key as granted, and the client would take
    // the wrong revision for its token.
    const [key, { token }] = [...written].find(
      ([{ id }, { revision }]) => id!.name === query.name && revision > 0,
    )!
    const holder = token > 0 ? key.found : gateOf(query.name, { hasGate: true, holderData: EMPTY })
    return { ...keyRange(request, holder, revision), ...(token === 0 && { more: true, count: 2 }) }
  }
}

/** Returns the queue key of this name that `writes` puts, if any. */
function contenderOf({ name }: QueueQuery, writes: ReadonlyMap<TxnKey, KeyWrite>): TxnKey | undefined {
  return [...writes].find(([{ id }, { kind }]) => kind === 'put' && id!.name === name && id!.key !== '')?.[0]
}

function putOf(request: EtcdPutRequest, { id, putId, found, isCompared }: TxnKey): KeyWrite | EtcdError {
  const { value, lease, ignoreValue, ignoreLease } = request
  if (id!.key === GATE) return notServed(`a key that ends in "/${GATE}"`)
  if (found === undefined && (ignoreValue || ignoreLease)) return ETCD_ERRORS.keyNotFound
  if (found === undefined && !isCompared) return NOT_CHECKED
  if (found !== undefined && isMadeUp(found)) return IN_USE
  if (!ignoreLease && id !== putId && found?.lease !== lease) return OTHER_READING
  return {
    kind: 'put',
    value: ignoreValue ? undefined : value,
    lifetime: ignoreLease ? { kind: 'unchanged' } : { kind: 'lease', lease },
    isNewHolder: false,
  }
}

function removalOf({ found }: TxnKey): KeyWrite | undefined {
  return found === undefined || isMadeUp(found) ? undefined : REMOVE
}

function afterPut(request: EtcdPutRequest, before: EtcdKeyValue | undefined, revision: number): EtcdKeyValue {
  return {
    key: request.key,
    createRevision: before?.createRevision ?? revision,
    modRevision: revision,
    version: (before?.version ?? 0) + 1,
    value: request.ignoreValue ? before!.value : request.value,
    lease: request.ignoreLease ? before!.lease : request.lease,
  }
}
