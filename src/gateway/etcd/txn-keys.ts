import {
  KEY_LIMITS,
  type KeyState,
  type KeysSnapshot,
  PRESENT,
  type QueueQuery,
} from '../../protocol/key-calls.js'
import { checkCompare, isTrueOf } from './compare.js'
import { ETCD_ERRORS, notServed } from './etcd-error.js'
import { GATE, NO_LEASE, nameOf, textOf } from './key-names.js'
import { checkRange, prefixQuery } from './range.js'
import { type KeyReading, TxnKey } from './txn-key.js'
import { oldestKeys } from './view.js'
import type { EtcdOperation, EtcdPutRequest, EtcdRangeRequest, EtcdTxnRequest } from './wire/etcd.js'

/** The assumed state of a key that is deleted without being read. */
const SOME_KEY: Omit<KeyState, 'key'> = {
  modRevision: PRESENT,
  createRevision: PRESENT,
  version: 1,
  value: undefined,
  isGranted: false,
  token: 0,
  lease: '',
  ttlLeftMs: undefined,
  isOwn: false,
}

/**
 * Checks a Txn, and collects what it reads and writes in either branch. The constructor throws an
 * `EtcdError`.
 */
export class TxnKeys {
  readonly prefixes = new Map<EtcdRangeRequest, QueueQuery>()
  hasWrites = false
  readonly #byBytes = new Map<string, TxnKey>()
  readings: readonly KeyReading[]
  /** The valid keys, except the gates (`name/!`). */
  readonly claims: readonly TxnKey[]
  readonly gates: readonly TxnKey[]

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
    const keys = [...this.#byBytes.values()].filter(({ id }) => id !== undefined)
    this.claims = keys.filter(({ id }) => id!.key !== GATE)
    this.gates = keys.filter(({ id }) => id!.key === GATE)
    this.readings = this.claims.flatMap(({ readings }) => readings)
    if (this.readings.length > KEY_LIMITS.keysMax) throw ETCD_ERRORS.tooManyOperations
  }

  /** The queries for the prefixes, followed by those for the gates. */
  get queues(): QueueQuery[] {
    return [...this.prefixes.values(), ...this.gates.map(({ id }) => oldestKeys(id!.name, 0))]
  }

  get(bytes: Buffer): TxnKey {
    const id = bytes.toString('latin1')
    let key = this.#byBytes.get(id)
    if (key === undefined) {
      key = new TxnKey(textOf(bytes))
      this.#byBytes.set(id, key)
    }
    return key
  }

  /**
   * Avoids a read for the usual lock and unlock Txns, by assuming that a contender's new key is absent, or
   * that a deleted key exists. Returns false for any other Txn.
   */
  assumeUsual({ compares, success }: EtcdTxnRequest): boolean {
    const { claims, readings } = this
    const only = compares.length === 0 && success.length === 1 ? success[0]!.request : undefined
    if (only?.$case === 'delete' && !only.value.prevKv && claims.length === 1) {
      this.assume([{ ...SOME_KEY, key: readings[0]!.id.key }])
      return true
    }
    const isUsual = this.hasWrites && this.mayHaveHiddenReadings && claims.every(({ hasGuess }) => hasGuess)
    if (isUsual) this.assume([])
    return isUsual
  }

  /**
   * True if a key can stand for two claims. The client's role may allow only one, and a read must then omit
   * the other.
   */
  get mayHaveHiddenReadings(): boolean {
    return this.readings.length > this.claims.length
  }

  /** Takes the states from a snapshot, and drops the readings that it omits. */
  assumeVisible({ keys, omitted }: KeysSnapshot): void {
    const { readings, claims } = this
    if (omitted === undefined) return this.assume(keys)
    this.assume(
      keys,
      readings.filter((_, k) => !omitted.includes(k)),
    )
    for (const key of claims) {
      const kept = key.readings.filter(({ id, state }) => state !== undefined || id === key.putId)
      // If the client may see no reading, keep them all, so that the core refuses the next call and says why.
      if (kept.length > 0) key.readings = kept
    }
    this.readings = claims.flatMap((key) => key.readings)
  }

  assume(states: readonly KeyState[], readings: readonly KeyReading[] = this.readings): void {
    for (const [k, reading] of readings.entries()) reading.state = states[k]
    for (const key of this.claims) key.onRead()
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
    key.putWith(put.lease)
  }
}
