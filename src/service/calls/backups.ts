import type { BackupHeader } from '../../cluster/recovery/backup/format.js'
import { backupFile } from '../../cluster/recovery/backup/write.js'
import type { BackupRequest, BackupResponse } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'
import { CALLER_LEFT, RefusalError } from '../../protocol/refusal.js'
import type { Backup } from '../../replica/ports/snapshot.js'
import type { Caller } from '../access/caller.js'
import type { StateReads } from '../requests/state-reads.js'
import type { ServedClients } from '../served-clients.js'

/** Resolves when the part has been written to the client. */
type PutPart = (part: BackupResponse) => Promise<void>

/** Sends backups. Each part is sent only after the previous one has been written to the client. */
export class Backups {
  readonly #servedClients: ServedClients
  readonly #reads: StateReads
  #inProgress = 0
  #nextStartMs = Number.NEGATIVE_INFINITY

  constructor(servedClients: ServedClients, reads: StateReads) {
    this.#servedClients = servedClients
    this.#reads = reads
  }

  /** Resolves when `put` has written the last part. Rejects with a `RefusalError`. */
  readonly backup = async (_: BackupRequest, caller: Caller, put: PutPart): Promise<void> => {
    if (this.#inProgress >= NODE_LIMITS.backupsMax) {
      throw new RefusalError(
        'BUSY',
        `${NODE_LIMITS.backupsMax} backups are in progress here; try later, or another node`,
      )
    }
    this.#inProgress++
    try {
      await this.#untilStart()
      await this.#reads.confirm(caller)
      await this.#sendConfirmed(caller, put)
    } finally {
      this.#inProgress--
    }
  }

  async #untilStart(): Promise<void> {
    const { clock } = this.#servedClients.context
    const nowMs = clock.nowMs()
    const startMs = Math.max(nowMs, this.#nextStartMs)
    this.#nextStartMs = startMs + NODE_LIMITS.backupIntervalMsMin
    if (startMs > nowMs) await new Promise<void>((resolve) => clock.after(startMs - nowMs, resolve))
  }

  async #sendConfirmed(caller: Caller, put: PutPart): Promise<void> {
    let abort!: (refusal: RefusalError) => void
    const aborted = new Promise<never>((_, reject) => {
      abort = reject
    })
    aborted.catch(() => undefined)
    const leave = this.#servedClients.enter({
      principal: caller.principal,
      needsLeader: false,
      refuse: abort,
    })
    caller.onGone(() => abort(CALLER_LEFT))
    try {
      const backup = await this.#unlessUnreadable(this.#servedClients.context.replica.openBackup())
      try {
        const inTime = this.#withDeadlines(put)
        await this.#sendFile(backup, (part) => Promise.race([aborted, inTime(part)]))
      } finally {
        await backup.source.close()
      }
    } finally {
      leave()
    }
  }

  async #sendFile({ source, at, nextToken }: Backup, put: PutPart): Promise<void> {
    const { clusterId, version } = this.#servedClients.context
    const { index, term } = source.start
    const takenAt = new Date().toISOString()
    const header: BackupHeader = { clusterId, index, term, nextToken, at, takenAt, version }
    const parts = backupFile(header, source)
    let offset = 0
    for (;;) {
      const { done, value: data } = await this.#unlessUnreadable(parts.next())
      if (done) return
      await put({ offset, data })
      offset += data.length
    }
  }

  /**
   * Turns a failure to read the checkpoint into `BUSY`, which sends the client to another node. A peer's
   * snapshot may have replaced the checkpoint.
   */
  async #unlessUnreadable<T>(work: Promise<T>): Promise<T> {
    try {
      return await work
    } catch (error) {
      this.#servedClients.context.logger.warn({ err: error }, 'a backup was aborted')
      throw new RefusalError('BUSY', 'this node can not finish the backup; start over at another node')
    }
  }

  /**
   * Cuts off a client that reads too slowly, because the node keeps a copy of its checkpoint until the backup
   * ends.
   */
  #withDeadlines(put: PutPart): PutPart {
    const { clock } = this.#servedClients.context
    const { backupBytesPerSecondMin, backupLagMsMax } = NODE_LIMITS
    let lagMs = 0
    return (part) =>
      new Promise<void>((resolve, reject) => {
        const dueMs = clock.nowMs() - lagMs + (1_000 * part.data.length) / backupBytesPerSecondMin
        const timeout = clock.after(dueMs + backupLagMsMax - clock.nowMs(), () => reject(tooSlow()))
        put(part)
          .then(() => {
            lagMs = Math.max(0, clock.nowMs() - dueMs)
            resolve()
          }, reject)
          .finally(() => timeout.cancel())
      })
  }
}

function tooSlow(): RefusalError {
  const { backupBytesPerSecondMin, backupLagMsMax } = NODE_LIMITS
  const lag = `${backupLagMsMax} ms behind a rate of ${backupBytesPerSecondMin} bytes a second`
  return new RefusalError('BUSY', `the client has fallen ${lag}; read the backup faster`)
}
