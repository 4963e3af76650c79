import { ABSENT, type KeyId, type KeyState, TAKEN } from '../../protocol/key-calls.js'
import { endsWithLease, NO_LEASE, readingsOf } from './key-names.js'
import { keyValueOf } from './view.js'
import type { EtcdKeyValue } from './wire/etcd.js'

export interface KeyReading {
  readonly key: TxnKey
  readonly id: KeyId
  /** Undefined if it has not been read, and is assumed to be absent. */
  state: KeyState | undefined
}

/** A key that a Txn names, once or several times. A swap compares all of its readings, and writes at most one. */
export class TxnKey {
  /** It is empty if no claim can have this key. */
  readings: readonly KeyReading[]
  /** The reading that exists, or else the one that the Txn would create. */
  id: KeyId | undefined
  /** As it was read or is assumed; undefined if it is absent. */
  found: EtcdKeyValue | undefined
  isCompared = false
  /** It has been read, or the Txn expects it to be absent. */
  hasGuess = false
  /** The lease with which the Txn puts it, and the reading that this lease selects. */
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

  /** Both readings exist, as different locks. */
  get existsTwice(): boolean {
    return this.readings.filter((reading) => seenOf(reading) > TAKEN).length > 1
  }

  /** The Txn would put a queue key, and the name with the text of that key is in use. */
  get isShadowed(): boolean {
    return !!this.putId?.key && this.id !== this.putId
  }

  putWith(lease: string): void {
    this.lease = lease
    this.putId = (this.readings.find(({ id }) => endsWithLease(id, lease)) ?? this.readings.at(-1)!).id
  }

  /** To be called when the states of its readings have changed. */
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
