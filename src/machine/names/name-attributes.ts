import { IdMap } from '../../collections/id-map.js'
import type { UserUsages } from '../access/user-usage.js'
import type { Deadline, Deadlines } from '../deadlines.js'
import { heapBytesOf, nameAttributeBytes, quotaBytesOf } from '../held-bytes.js'
import type { ChangeTracker } from '../records/dirty-records.js'
import type { NameAttribute, NameAttributeRecord, Queue, Queues } from './queues.js'
import { ResultAttribute } from './result-attribute.js'

export class NameAttributes {
  readonly counts = { cooldown: 0, suspension: 0, storedResult: 0, capacity: 0 }
  readonly #deadlines: Deadlines
  readonly #dirtyRecords: ChangeTracker<NameAttribute>
  readonly #queues: Queues
  readonly #usages: UserUsages
  readonly #byId = new IdMap<NameAttribute>()
  #dataHeapBytes = 0
  #heldBytes = 0
  #resultQuotaBytes = 0
  #resultHeldBytes = 0

  constructor(
    deadlines: Deadlines,
    dirtyRecords: ChangeTracker<NameAttribute>,
    queues: Queues,
    usages: UserUsages,
  ) {
    this.#deadlines = deadlines
    this.#dirtyRecords = dirtyRecords
    this.#queues = queues
    this.#usages = usages
  }

  get size(): number {
    return this.#byId.size
  }

  get dataHeapBytes(): number {
    return this.#dataHeapBytes
  }

  get resultCount(): number {
    return this.counts.storedResult
  }

  get resultQuotaBytes(): number {
    return this.#resultQuotaBytes
  }

  get resultHeldBytes(): number {
    return this.#resultHeldBytes
  }

  get heldBytes(): number {
    return this.#heldBytes
  }

  get(id: number): NameAttribute | undefined {
    return this.#byId.get(id)
  }

  /** Returns the attributes in id order, starting at `firstId`. */
  values(firstId = 0): IterableIterator<NameAttribute> {
    return this.#byId.values(firstId)
  }

  /** Replaces the name's attribute of the same kind, if it has one. */
  set(record: NameAttributeRecord): Queue {
    const queue = this.#queues.getOrCreate(record.name)
    const replaced = queue[record.kind]
    if (replaced !== undefined) this.#drop(replaced)
    this.#dirtyRecords.touch(this.#add(queue, record))
    return queue
  }

  /** Restores an attribute from its record. Call this in id order. */
  restore(record: NameAttributeRecord): void {
    this.#add(this.#queues.getOrCreate(record.name), record).isRecorded = true
  }

  remove(attribute: NameAttribute): Queue {
    const queue = this.#queues.get(attribute.name)!
    this.#drop(attribute)
    if (attribute.kind === 'storedResult') queue.storedResult = undefined
    else queue.extras[attribute.kind] = undefined
    this.#queues.deleteIfEmpty(queue)
    return queue
  }

  #add(queue: Queue, record: NameAttributeRecord): NameAttribute {
    const attribute = this.#withDeadline(queue, record)
    if (attribute.kind === 'cooldown') queue.extras.cooldown = attribute
    else if (attribute.kind === 'suspension') queue.extras.suspension = attribute
    else if (attribute.kind === 'capacity') queue.extras.capacity = attribute
    else queue.storedResult = attribute
    this.#byId.add(attribute.id, attribute)
    this.#count(attribute, 1)
    return attribute
  }

  #withDeadline({ name }: Queue, record: NameAttributeRecord): NameAttribute {
    if (record.kind === 'storedResult') {
      const { user } = this.#usages.get(record.user) ?? record
      const result = new ResultAttribute(record, name, user, heapBytesOf(record.data))
      this.#deadlines.put(result)
      return result
    }
    const isTimed = record.kind !== 'capacity' && record.untilAt !== undefined
    return newAttribute(
      record,
      isTimed ? this.#deadlines.add(record.kind, record.id, record.untilAt) : undefined,
    )
  }

  #drop(attribute: NameAttribute): void {
    this.#dirtyRecords.remove(attribute)
    if (attribute.deadline !== undefined) this.#deadlines.remove(attribute.deadline)
    this.#byId.delete(attribute.id)
    this.#count(attribute, -1)
  }

  #count(attribute: NameAttribute, sign: 1 | -1): void {
    this.counts[attribute.kind] += sign
    const bytes = nameAttributeBytes(attribute)
    this.#heldBytes += sign * bytes
    if (attribute.kind === 'cooldown') this.#usages.countAttribute(attribute.user, sign)
    if (attribute.kind !== 'storedResult') return
    const quotaBytes = quotaBytesOf(attribute.dataHeapBytes, attribute.description)
    this.#usages.countResult(attribute.user, sign, quotaBytes)
    this.#resultHeldBytes += sign * bytes
    this.#dataHeapBytes += sign * attribute.dataHeapBytes
    this.#resultQuotaBytes += sign * quotaBytes
  }
}

/** Copies field by field, because an object that is built with a spread takes almost twice the memory. */
function newAttribute(
  record: Exclude<NameAttributeRecord, { kind: 'storedResult' }>,
  deadline: Deadline | undefined,
): NameAttribute {
  const { id, name } = record
  switch (record.kind) {
    case 'cooldown': {
      const { kind, untilAt, user, isOfRun } = record
      return {
        kind,
        id,
        name,
        untilAt,
        user,
        isOfRun,
        deadline,
        isRecorded: false,
        isGone: false,
        dirty: undefined,
      }
    }
    case 'suspension': {
      const { kind, untilAt, note, by } = record
      return {
        kind,
        id,
        name,
        untilAt,
        note,
        by,
        deadline,
        isRecorded: false,
        isGone: false,
        dirty: undefined,
      }
    }
    case 'capacity': {
      const { kind, permits } = record
      return { kind, id, name, permits, deadline, isRecorded: false, isGone: false, dirty: undefined }
    }
  }
}
