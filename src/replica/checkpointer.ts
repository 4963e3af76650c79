import { type Entry, entryBytes, type LogIndex, type LogStart } from '../../raft/index.js'
import type { CheckpointSource, ReadonlyMachine } from '../machine/readonly-machine.js'
import type { Clock, Timer } from '../platform/clock.js'
import { LOG_BUDGET } from './log-window.js'
import type { NodeDisk } from './ports/node-disk.js'
import type { CheckpointDraft } from './ports/record-store.js'
import type { Backup } from './ports/snapshot.js'
import { encodeChange } from './record-codec.js'

/**
 * A slice of this many records takes a millisecond or two. Requests are served in the pauses between slices.
 */
const SLICE_RECORDS = 500
const SLICE_BYTES = 512 * 1024
/** A slice also has a time limit, because clients control how large a record is. */
const SLICE_MS = 8
/** The limits of a slice are checked after this many records. The largest records have some 50 KB. */
const TAKEN_RECORDS = 10
const SLICE_INTERVAL_MS = { min: 4, max: 20 } as const
/**
 * A checkpoint is spread over this share of the interval between checkpoints, like PostgreSQL's
 * `checkpoint_completion_target`. The rest of the interval is for writing it to disk.
 */
const SHARE_OF_INTERVAL = 0.8
/**
 * The next checkpoint waits until the log has grown by this share of the last checkpoint's size, but by at
 * most `INTERVALS_MAX` intervals. Otherwise small requests that change large records would cause excessive
 * writing (thesis §5.1.2).
 */
const SHARE_OF_CHECKPOINT = 1 / 8
const INTERVALS_MAX = 8
const OVERDUE_INTERVALS = 16
/**
 * The checkpoint after a change of members or disks waits this long, because further changes often follow.
 */
const MEMBERS_MS = 1_000
/** How long an orderly stop waits for its checkpoint. */
const FINAL_MS_MAX = 1_000

export interface MachineAtEntry {
  readonly machine: CheckpointSource
  readonly start: LogStart
}

interface CheckpointInProgress extends MachineAtEntry {
  readonly draft: CheckpointDraft
  changes: number
  bytes: number
  readonly requests: readonly CheckpointRequest[]
  readonly at: number
  readonly nextToken: number
  readonly beganMs: number
  isComplete: boolean
}

interface CheckpointRequest {
  /** Called when the checkpoint is on disk. If it returns a promise, the next checkpoint waits for it. */
  readonly onDurable: (checkpoint: CheckpointInProgress) => Promise<void> | void
  readonly reject: (reason: Error) => void
}

export interface WrittenCheckpoint {
  readonly index: LogIndex
  readonly changes: number
  /** The time from the beginning of the checkpoint until it was on disk and the log was compacted. */
  readonly ms: number
}

export interface CheckpointerParts {
  readonly disk: NodeDisk
  /** A checkpoint begins whenever the log has grown by this much, or by more after a large checkpoint. */
  readonly intervalBytes: number
  readonly clock: Clock
}

export interface CheckpointerHandlers {
  readonly current: () => MachineAtEntry
  /** Returns the new start of the log after a checkpoint at `index`, or undefined to keep the whole log. */
  readonly logStart: (index: LogIndex) => LogStart | undefined
  /** Called when the entries up to `index` have been dropped from the disk. */
  readonly onCompacted: (index: LogIndex) => void
  readonly onWritten: (checkpoint: WrittenCheckpoint) => void
  readonly onFailed: (error: unknown) => void
}

/**
 * Writes checkpoints while the state machine keeps running. The records that have changed since the last
 * checkpoint are encoded in slices, and then committed to disk atomically, so the cost does not depend on the
 * size of the state. Older log entries are then deleted, unless other nodes may need them.
 */
export class Checkpointer {
  readonly #disk: NodeDisk
  readonly #intervalBytes: number
  readonly #clock: Clock
  readonly #handlers: CheckpointerHandlers
  /** The size of the entries applied since a checkpoint was last due. */
  #bytes = 0
  #entries = 0
  /** The next checkpoint is due when `#bytes` reaches this value. */
  #dueBytes: number
  #inProgress: CheckpointInProgress | undefined
  /** These requests wait for the next checkpoint, because the one in progress began before them. */
  #requests: CheckpointRequest[] = []
  #membersRevision: number
  #membersTimer: Timer | undefined
  #writing = false
  #paused = false
  #settled: Promise<void> = Promise.resolve()
  #persistedIndex: LogIndex = 0
  #stopped = false

  constructor(machine: ReadonlyMachine, parts: CheckpointerParts, handlers: CheckpointerHandlers) {
    const { disk, intervalBytes, clock } = parts
    this.#disk = disk
    this.#intervalBytes = intervalBytes
    this.#dueBytes = intervalBytes
    this.#clock = clock
    this.#handlers = handlers
    this.#membersRevision = machine.membersRevision
  }

  /**
   * True if the log has grown far too much during the checkpoint in progress. The log cannot be compacted
   * meanwhile, and stays in memory.
   */
  get isOverdue(): boolean {
    return this.#bytes >= OVERDUE_INTERVALS * this.#intervalBytes && this.#inProgress !== undefined
  }

  /**
   * Begins a checkpoint if one is due. On a slow disk it is postponed, because the compaction that follows
   * would delay a log write by one sync.
   */
  onApplied(entry: Entry, machine: ReadonlyMachine, isDiskSlow = false): void {
    this.#bytes += entryBytes(entry)
    this.#entries++
    if (this.#isAboutMembers(entry, machine)) this.#requestSoon()
    const isDue = isDiskSlow ? this.#bytes >= INTERVALS_MAX * this.#intervalBytes : this.#growth >= 1
    if (!isDue || this.#inProgress !== undefined || this.#stopped) return
    this.#bytes = 0
    this.#entries = 0
    this.#begin([])
  }

  /**
   * Opens a snapshot with at least everything applied so far, which the caller must close. Rejects if the
   * node stops or installs a peer's snapshot meanwhile.
   */
  backup(): Promise<Backup> {
    return new Promise((resolve, reject) => {
      if (this.#stopped) return reject(interrupted('this node is stopping'))
      this.#request({
        onDurable: ({ at, nextToken }) =>
          this.#disk.records.openSnapshot().then((source) => resolve({ source, at, nextToken }), reject),
        reject,
      })
    })
  }

  /**
   * Writes a checkpoint before an orderly stop, to shorten the next start. Resolves when it is on disk, or
   * after `FINAL_MS_MAX`.
   */
  writeFinal(): Promise<void> {
    if (this.#stopped || (!this.#paused && this.#has(this.#handlers.current()))) return Promise.resolve()
    return new Promise((resolve) => {
      const timer = this.#clock.after(FINAL_MS_MAX, resolve)
      const end = (): void => {
        timer.cancel()
        resolve()
      }
      this.#request({ onDurable: end, reject: end })
    })
  }

  /** Records how far this node's log is durable. A checkpoint is never written ahead of that index. */
  onPersisted(index: LogIndex): void {
    this.#persistedIndex = index
    this.#writeIfReady()
  }

  /** Suspends checkpointing until `resume`. Resolves when the write in progress is done. */
  pause(): Promise<void> {
    this.#paused = true
    return this.#settled
  }

  /**
   * Ends a pause. If `restored` is set, a peer's snapshot was installed, and the checkpoint in progress is
   * discarded.
   */
  resume(restored: LogStart | undefined): void {
    this.#paused = false
    if (restored !== undefined) {
      this.#rejectAll('this node has received the snapshot of a peer')
      this.#inProgress = undefined
      this.#bytes = 0
      this.#entries = 0
    }
    this.#writeIfReady()
    this.#beginIfRequested()
  }

  /** Stops checkpointing. Resolves when the write in progress is done. */
  stop(): Promise<void> {
    this.#stopped = true
    this.#membersTimer?.cancel()
    this.#rejectAll('this node is stopping')
    return this.#settled
  }

  /** The growth of the log since a checkpoint was last due, scaled so that the next is due at 1. */
  get #growth(): number {
    const dueBytes = Math.min(this.#dueBytes, LOG_BUDGET.bytes)
    return Math.max(this.#bytes / dueBytes, this.#entries / LOG_BUDGET.entries)
  }

  #has({ start }: MachineAtEntry): boolean {
    return this.#disk.records.start()?.index === start.index
  }

  /**
   * True if the entry changed the members, their disks, the founding id or the access rules. A restarting
   * node needs these before anything else, so a checkpoint follows soon.
   */
  #isAboutMembers({ index, config }: Entry, { membersRevision }: ReadonlyMachine): boolean {
    const before = this.#membersRevision
    this.#membersRevision = membersRevision
    // Entry 1 only repeats the initial members.
    return (config !== undefined && index > 1) || this.#membersRevision !== before
  }

  #requestSoon(): void {
    this.#membersTimer ??= this.#clock.after(MEMBERS_MS, () => {
      this.#membersTimer = undefined
      this.#request({ onDurable: () => undefined, reject: () => undefined })
    })
  }

  #request(request: CheckpointRequest): void {
    this.#requests.push(request)
    this.#beginIfRequested()
  }

  #beginIfRequested(): void {
    if (this.#requests.length === 0 || this.#inProgress !== undefined || this.#paused || this.#stopped) return
    const requests = this.#requests
    this.#requests = []
    this.#begin(requests)
  }

  #begin(requests: readonly CheckpointRequest[]): void {
    const { machine, start } = this.#handlers.current()
    const { at, claims } = machine
    const draft = this.#disk.records.begin(start)
    draft.put([encodeChange(machine.beginCheckpoint())])
    const { nextToken } = claims
    const beganMs = this.#clock.nowMs()
    this.#inProgress = {
      machine,
      start,
      draft,
      changes: 1,
      bytes: 0,
      requests,
      at,
      nextToken,
      beganMs,
      isComplete: false,
    }
    this.#sliceLater(this.#inProgress)
  }

  #rejectAll(reason: string): void {
    for (const { reject } of [...this.#requests, ...(this.#inProgress?.requests ?? [])])
      reject(interrupted(reason))
    this.#requests = []
  }

  #sliceLater(checkpoint: CheckpointInProgress): void {
    this.#clock.after(this.#sliceIntervalMs(checkpoint), () => {
      if (this.#stopped || this.#inProgress !== checkpoint) return
      if (this.#paused || checkpoint.draft.isFull) this.#sliceLater(checkpoint)
      else this.#slice(checkpoint)
    })
  }

  #sliceIntervalMs(checkpoint: CheckpointInProgress): number {
    const isLast = checkpoint.machine.dirtyRecords.untaken <= SLICE_RECORDS
    const isUrgent = isLast || this.#isBehind(checkpoint) || this.#isAwaited(checkpoint)
    return isUrgent ? SLICE_INTERVAL_MS.min : SLICE_INTERVAL_MS.max
  }

  /**
   * True if the log grows faster than this checkpoint advances, or if more than `SLICE_RECORDS` of its
   * unwritten records have changed since it began.
   */
  #isBehind({ machine: { dirtyRecords }, changes }: CheckpointInProgress): boolean {
    const done = changes / (changes + dirtyRecords.untaken)
    return done < this.#growth / SHARE_OF_INTERVAL || dirtyRecords.overtaken > SLICE_RECORDS
  }

  #isAwaited({ requests }: CheckpointInProgress): boolean {
    return requests.length + this.#requests.length > 0
  }

  #slice(checkpoint: CheckpointInProgress): void {
    const { machine, draft } = checkpoint
    const endMs = this.#clock.nowMs() + SLICE_MS
    let bytes = 0
    for (let records = 0; records < SLICE_RECORDS && bytes < SLICE_BYTES; records += TAKEN_RECORDS) {
      const changes = machine.dirtyRecords.take(TAKEN_RECORDS).map(encodeChange)
      if (changes.length === 0) break
      draft.put(changes)
      checkpoint.changes += changes.length
      for (const { key, value } of changes) bytes += key.length + (value?.length ?? 0)
      if (this.#clock.nowMs() >= endMs) break
    }
    checkpoint.bytes += bytes
    if (bytes > 0) return this.#sliceLater(checkpoint)
    const dueBytes = Math.max(this.#intervalBytes, SHARE_OF_CHECKPOINT * checkpoint.bytes)
    this.#dueBytes = Math.min(dueBytes, INTERVALS_MAX * this.#intervalBytes)
    checkpoint.isComplete = true
    this.#writeIfReady()
  }

  #writeIfReady(): void {
    const checkpoint = this.#inProgress
    if (checkpoint === undefined || !checkpoint.isComplete || this.#writing || this.#paused || this.#stopped)
      return
    if (this.#persistedIndex < checkpoint.start.index) return
    this.#writing = true
    this.#settled = this.#write(checkpoint).catch((error: unknown) => {
      if (!this.#stopped) this.#handlers.onFailed(error)
    })
  }

  async #write(checkpoint: CheckpointInProgress): Promise<void> {
    const { start, draft, changes, requests, beganMs } = checkpoint
    await draft.write()
    await Promise.all(requests.map(({ onDurable }) => onDurable(checkpoint)))
    await this.#compact(start.index)
    const ms = Math.round(this.#clock.nowMs() - beganMs)
    this.#handlers.onWritten({ index: start.index, changes, ms })
    this.#writing = false
    this.#inProgress = undefined
    this.#beginIfRequested()
  }

  async #compact(index: LogIndex): Promise<void> {
    const start = this.#stopped ? undefined : this.#handlers.logStart(index)
    if (start === undefined) return
    await this.#disk.log.compact(start)
    this.#handlers.onCompacted(start.index)
  }
}

function interrupted(reason: string): Error {
  return new Error(`the backup was interrupted: ${reason}`)
}
