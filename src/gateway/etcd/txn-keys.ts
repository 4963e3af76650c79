import { KEY_LIMITS, type KeyId, type QueueQuery } from '../../protocol/key-calls.js'
import { checkCompare, isTrueOf } from './compare.js'
import { ETCD_ERRORS, notServed } from './etcd-error.js'
import type { KeyCore } from './key-core.js'
import { findKey, GATE, knownKey, NO_LEASE, nameOf, textOf } from './key-names.js'
import { checkRange, prefixQuery } from './range.js'
import { keyValueOf, oldestKeys } from './view.js'
import type {
  EtcdKeyValue,
  EtcdOperation,
  EtcdPutRequest,
  EtcdRangeRequest,
  EtcdTxnRequest,
} from './wire/etcd.js'

/** A key that a Txn names, once or several times. */
export interface TxnKey {
  /** Undefined if no claim can have this key, and until `find` has run. */
  id: KeyId | undefined
  /** As it was read or is assumed; undefined if it is absent. */
  found: EtcdKeyValue | undefined
  isCompared: boolean
  /** It has been read, or the Txn expects it to be absent. */
  hasGuess: boolean
  /** With which the Txn puts it. */
  lease: string
}

/** Checks a Txn, and collects what it reads and writes in either branch. The constructor throws an `EtcdError`. */
export class TxnKeys {
  readonly prefixes = new Map<EtcdRangeRequest, QueueQuery>()
  hasWrites = false
  readonly #byText = new Map<string | undefined, TxnKey>()
  /** Raw keys and queue keys. */
  claims: readonly TxnKey[] = []
  gates: readonly TxnKey[] = []

  constructor({ compares, success, failure }: EtcdTxnRequest) {
    if (Math.max(compares.length, success.length, failure.length) > KEY_LIMITS.keysMax)
      throw ETCD_ERRORS.tooManyOperations
    for (const compare of compares) {
      checkCompare(compare)
      const key = this.get(compare.key)
      key.isCompared = true
      key.hasGuess ||= isTrueOf(compare, undefined)
    }
    this.#addBranch(success)
    this.#addBranch(failure)
    if (this.#byText.size > KEY_LIMITS.keysMax) throw ETCD_ERRORS.tooManyOperations
  }

  /** The queries for the prefixes, and then for the gates. */
  get queues(): QueueQuery[] {
    return [...this.prefixes.values(), ...this.gates.map(({ id }) => oldestKeys(id!.name, 0))]
  }

  get(bytes: Buffer): TxnKey {
    const text = textOf(bytes)
    let key = this.#byText.get(text)
    if (key === undefined) {
      key = { id: undefined, found: undefined, isCompared: false, hasGuess: false, lease: NO_LEASE }
      this.#byText.set(text, key)
    }
    return key
  }

  /** Finds out which claims the keys stand for. */
  async find(core: KeyCore): Promise<void> {
    for (const [text, key] of this.#byText) {
      if (text === undefined) continue
      key.id = knownKey(text, key.lease)
      if (key.id !== undefined) continue
      const { id, guess } = await findKey(core, text)
      Object.assign(key, { id, found: keyValueOf(id.name, guess), hasGuess: true })
    }
    const keys = [...this.#byText.values()].filter(({ id }) => id !== undefined)
    this.claims = keys.filter(({ id }) => id!.key !== GATE)
    this.gates = keys.filter(({ id }) => id!.key === GATE)
  }

  #addBranch(operations: readonly EtcdOperation[]): void {
    const written = new Map<TxnKey, 'put' | 'delete'>()
    for (const { request } of operations) {
      if (request === undefined) throw notServed('a Txn within a Txn')
      if (request.$case === 'range') {
        this.#addRange(request.value)
        continue
      }
      const key = this.get(request.value.key)
      if (request.$case === 'put') this.#addPut(request.value, key)
      else if (request.value.rangeEnd.length > 0) throw notServed('deleting a range')
      if (written.has(key) && (request.$case === 'put' || written.get(key) === 'put'))
        throw ETCD_ERRORS.duplicateKey
      written.set(key, request.$case)
      this.hasWrites = true
    }
  }

  #addRange(range: EtcdRangeRequest): void {
    checkRange(range)
    if (range.rangeEnd.length > 0) this.prefixes.set(range, prefixQuery(range))
    else this.get(range.key)
  }

  #addPut(put: EtcdPutRequest, key: TxnKey): void {
    nameOf(put.key)
    if (put.ignoreValue && put.value.length > 0) throw ETCD_ERRORS.valueProvided
    if (put.ignoreLease && put.lease !== NO_LEASE) throw ETCD_ERRORS.leaseProvided
    if (put.ignoreLease) return
    if (put.lease === NO_LEASE) throw notServed('a key without a lease')
    if (key.lease !== NO_LEASE && key.lease !== put.lease)
      throw notServed('a Txn that puts one key with two leases')
    key.lease = put.lease
  }
}
