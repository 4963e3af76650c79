import { FeatureLevelError } from '../machine/cluster/feature-level.js'
import { Machine } from '../machine/machine.js'
import type { RecordChange } from '../machine/records/dirty-records.js'
import { RecordReader } from '../machine/records/records.js'
import { finish, type Steps } from '../machine/steps.js'
import type { Clock } from '../platform/clock.js'
import { laterFormat } from '../platform/other-format-error.js'
import { pack, unpack } from './msgpack.js'
import type { StateRecord, StateRecordChange } from './ports/state-record.js'

/**
 * A restore runs for this long in each turn of the event loop. The limit is a time, because clients control
 * the size of records.
 */
const RESTORE_MS = 4
const RESTORE_PAUSE_MS = 1

export function encodeChange({ key, fields }: RecordChange): StateRecordChange {
  return { key, value: fields === undefined ? undefined : pack(fields) }
}

/** Collects the records of a checkpoint, and builds the machine from them. */
export class MachineRestorer {
  readonly #reader = new RecordReader()
  readonly #machine: Machine
  #isEmpty = true

  /** The parameters are those of `Machine`. A machine that serves no clients needs no `hashSeed`. */
  constructor(hashSeed?: number, workMax?: number) {
    this.#machine = new Machine(workMax, undefined, hashSeed)
  }

  /** Throws a RangeError if this version does not understand a record. */
  readonly take = (records: readonly StateRecord[]): void => {
    for (const { key, value } of records) this.#reader.read(key, unpack(value))
    this.#isEmpty &&= records.length === 0
  }

  /** Throws a RangeError if this version does not understand the records. */
  finish(): Machine {
    return finish(this.#inSteps())
  }

  /**
   * Like `finish`, but spread over turns of the event loop. Resolves with undefined if the node stops first.
   */
  async finishInTurns(
    clock: Pick<Clock, 'nowMs' | 'after'>,
    isStopped: () => boolean,
  ): Promise<Machine | undefined> {
    const steps = this.#inSteps()
    while (!isStopped()) {
      const endMs = clock.nowMs() + RESTORE_MS
      do {
        const { done, value } = steps.next()
        if (done) return value
      } while (clock.nowMs() < endMs)
      await new Promise<void>((resolve) => clock.after(RESTORE_PAUSE_MS, resolve))
    }
    return undefined
  }

  *#inSteps(): Steps<Machine> {
    return this.#isEmpty ? this.#machine : yield* Machine.restoring(this.#reader, this.#machine)
  }
}

/**
 * Runs a step of a restore. The records have passed their checksums, so one that cannot be understood is
 * reported as a later format, not as damage.
 */
export function orLaterFormat<T>(step: () => T): T {
  try {
    return step()
  } catch (error) {
    const isLater = error instanceof RangeError || error instanceof FeatureLevelError
    throw isLater ? laterFormat(error.message, { cause: error }) : error
  }
}
