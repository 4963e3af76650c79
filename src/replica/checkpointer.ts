import { type Entry, entryBytes, type LogIndex, type LogStart } from '../../raft/index.js'
import type { CheckpointSource, ReadonlyMachine } from '../machine/readonly-machine.js'
import type { Clock, Timer } from '../platform/clock.js'
import { LOG_BUDGET } from './log-window.js'
import type { NodeDisk } from './ports/node-disk.js'
import type { CheckpointDraft } from './ports/record-store.js'
import type { Backup } from './ports/snapshot.js'
import { encodeChange } from './record-codec.js'

/** A slice usually takes a millisecond or two. There is an interval between two slices, because requests come first. */
const SLICE_RECORDS = 500
/** Encoded. A slice of this size takes no further records. */
const SLICE_BYTES = 512 * 1024
/** A slice ends after this time, because clients choose how long a record takes. */
const SLICE_MS = 8
/** Records taken at a time: the largest have some 50 KB. */
const TAKEN_RECORDS = 10
const SLICE_INTERVAL_MS = { min: 4, max: 20 } as const
/**
 * A checkpoint is spread over this share of the log's growth until the next one, so that requests never pay for much at once.
 * The remaining share is for writing it to disk. As PostgreSQL's `checkpoint_completion_target`.
 */
const SHARE_OF_INTERVAL = 0.8
/**
 * After a large checkpoint, the log must grow by this share of it before the next one, up to `INTERVALS_MAX` intervals: a small request can
 * change a large record. The expansion factor of the thesis, §5.1.2.
 */
const SHARE_OF_CHECKPOINT = 1 / 8
const INTERVALS_MAX = 8
/** A checkpoint is overdue when the log has grown by this many intervals since one was last due. */
const OVERDUE_INTERVALS = 16
/** From an entry about members or disks to a checkpoint that contains it: other such entries often follow. */
const MEMBERS_MS = 1_000
/** How long an orderly stop waits for its checkpoint: twice what the changes of a usual interval take. */
const FINAL_MS_MAX = 1_000

/** A machine, and the entry that it has applied last. */
export interface MachineAtEntry {
  readonly machine: CheckpointSource
  readonly start: LogStart
}

interface CheckpointInProgress extends MachineAtEntry {
  readonly draft: CheckpointDraft
  /** Number of changes in the draft. */
  changes: number
  /** Their encoded size. */
  bytes: number
  /** Those that asked for this checkpoint. */
  readonly requests: readonly CheckpointRequest[]
  readonly at: number
  readonly nextToken: number
  readonly beganMs: number
  isComplete: boolean
}

/** Asks for a checkpoint before the next one is due. */
interface CheckpointRequest {
  /** The checkpoint is on disk. Awaited before another one is written. */
  readonly onDurable: (checkpoint: CheckpointInProgress) => Promise<void> | void
  /** The checkpoint will not be written. */
  readonly reject: (reason: Error) => void
}

/** A checkpoint that is on disk. */
export interface WrittenCheckpoint {
  /** The last entry in it. */
  readonly index: LogIndex
  /** Records that were written or deleted. */
  readonly changes: number
  /** From its beginning until it was on disk and the log before it was truncated. */
  readonly ms: number
}

export interface CheckpointerParts {
  readonly disk: NodeDisk
  /** The log grows by this much from the beginning of one checkpoint to that of the next, or by more after a large one. */
  readonly intervalBytes: number
  readonly clock: Clock
}

export interface CheckpointerHandlers {
  /** The machine as it is now. */
  readonly current: () => MachineAtEntry
  /** Where the log is to begin, now that there is a checkpoint at `index`; undefined: no change. */
  readonly logStart: (index: LogIndex) => LogStart | undefined
  /** The log on disk begins after this index now. */
  readonly onCompacted: (index: LogIndex) => void
  readonly onWritten: (checkpoint: WrittenCheckpoint) => void
  readonly onFailed: (error: unknown) => void
}

/**
 * Writes checkpoints while the state machine continues: the records that have changed since the last one, in slices, and then in one atomic
 * change of the disk. So the cost depends on what has changed, not on what exists. Older log entries are then deleted, except for those that
 * other nodes may need.
 */
export class Checkpointer {
  readonly #disk: NodeDisk
  readonly #intervalBytes: number
  readonly #clock: Clock
  readonly #handlers: CheckpointerHandlers
  /** Bytes of entries applied since the last checkpoint was due. */
  #bytes = 0
  /** The number of those entries. */
  #entries = 0
  /** With this many bytes, the next one is due. */
  #dueBytes: number
  #inProgress: CheckpointInProgress | undefined
  /** For the next checkpoint: the one in progress began before they were made. */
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

  /** The log has grown much faster than the checkpoint in progress proceeds. All of it stays in memory until the next one. */
  get isOverdue(): boolean {
    return this.#bytes >= OVERDUE_INTERVALS * this.#intervalBytes && this.#inProgress !== undefined
  }

  /** On a slow disk, a checkpoint waits as long as it may, because dropping the log before it delays the next write by a sync. */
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
   * Opens a snapshot that contains at least everything applied so far. The caller closes it. Rejects if the snapshot of
   * a peer is installed meanwhile, or the node stops.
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

  /** Before an orderly stop, so that the next start has fewer entries to apply. Resolves when it is on disk, or would take too long. */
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

  /** This node's own log is durable up to here: a checkpoint is never ahead of it. */
  onPersisted(index: LogIndex): void {
    this.#persistedIndex = index
    this.#writeIfReady()
  }

  /** Nothing is added to a draft or written until `resume`. Resolves when the write in progress is done. */
  pause(): Promise<void> {
    this.#paused = true
    return this.#settled
  }

  /** With `restored`: the checkpoint and the machine of a peer have replaced those of this node. */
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

  /** Begins nothing new. Resolves when the write in progress is done. */
  stop(): Promise<void> {
    this.#stopped = true
    this.#membersTimer?.cancel()
    this.#rejectAll('this node is stopping')
    return this.#settled
  }

  /** The growth of the log since the last checkpoint was due. At 1, the next one is. */
  get #growth(): number {
    const dueBytes = Math.min(this.#dueBytes, LOG_BUDGET.bytes)
    return Math.max(this.#bytes / dueBytes, this.#entries / LOG_BUDGET.entries)
  }

  #has({ start }: MachineAtEntry): boolean {
    return this.#disk.records.start()?.index === start.index
  }

  /** A node that restarts must know the members, their disks, the founding id of the cluster and who has access before anything else. */
  #isAboutMembers({ index, config }: Entry, { membersRevision }: ReadonlyMachine): boolean {
    const before = this.#membersRevision
    this.#membersRevision = membersRevision
    // The first entry only repeats the first members.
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

  /** The log grows faster than this checkpoint proceeds, or more records have changed again than fit into a slice. */
  #isBehind({ machine: { dirtyRecords }, changes }: CheckpointInProgress): boolean {
    const done = changes / (changes + dirtyRecords.untaken)
    return done < this.#growth / SHARE_OF_INTERVAL || dirtyRecords.overtaken > SLICE_RECORDS
  }

  /** Somebody waits for this checkpoint or the next. */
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
