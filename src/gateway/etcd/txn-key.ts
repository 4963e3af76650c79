import { ABSENT, type KeyId, type KeyState, TAKEN } from '../../protocol/key-calls.js'
import { endsWithLease, NO_LEASE, readingsOf } from './key-names.js'
import { keyValueOf } from './view.js'
import type { EtcdKeyValue } from './wire/etcd.js'

export interface KeyReading {
  readonly key: TxnKey
  readonly id: KeyId
  /** Undefined if the key has not been read, and is assumed to be absent. */
  state: KeyState | undefined
}

/**
 * A key that a Txn names. A swap compares all claims that the key can stand for (its readings), and writes at
 * most one.
 */
export class TxnKey {
  /** The claims that the key can stand for. Empty if it is not a valid name. */
  readings: readonly KeyReading[]
  /** The reading that exists, or else the one that the Txn would create. */
  id: KeyId | undefined
  /** The key as it was read or is assumed to be. Undefined if it is absent. */
  found: EtcdKeyValue | undefined
  isCompared = false
  /** True if the key has been read, or the Txn expects it to be absent. */
  hasGuess = false
  /** The lease with which the Txn puts the key. `putId` is the reading that this lease selects. */
  lease: string = NO_LEASE
  putId: KeyId | undefined

  constructor(text: string | undefined) {
    this.readings = (text === undefined ? [] : readingsOf(text)).map((id) => ({
      key: this,
      id,
      state: undefined,
    }))
    this.id = this.readings[0]?.id
  }

  /** True if the key exists as two locks: a queue key and a raw key. */
  get existsTwice(): boolean {
    return this.readings.filter((reading) => seenOf(reading) > TAKEN).length > 1
  }

  /** True if the Txn would put a queue key, but the raw key with the same text is in use. */
  get isShadowed(): boolean {
    return !!this.putId?.key && this.id !== this.putId
  }

  putWith(lease: string): void {
    this.lease = lease
    this.putId = (this.readings.find(({ id }) => endsWithLease(id, lease)) ?? this.readings.at(-1)!).id
  }

  /** Must be called when the states of the readings have changed. */
  onRead(): void {
    const present =
      this.readings.find((reading) => seenOf(reading) > TAKEN) ??
      this.readings.find((reading) => seenOf(reading) === TAKEN)
    this.id = present?.id ?? this.putId ?? this.id
    this.found = present && keyValueOf(present.id.name, present.state!)
    this.hasGuess = true
  }
}

export function seenOf({ state }: KeyReading): number {
  return state?.modRevision ?? ABSENT
}
