import type { ClientReadableStream, StatusObject } from '@grpc/grpc-js'
import { status } from '@grpc/grpc-js'
import type { LockkeeperClient } from '../../../scripts/measure/grpc-client.js'
import {
  ChangeKind,
  type ClaimChange,
  LeaveReason,
  type NameState,
  type WatchResponse,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { type Ending, refusalCode, until } from './one-node.js'

/** A Watch, part by part. */
export class RawWatch {
  readonly parts: WatchResponse[] = []
  ending: Ending | undefined
  readonly #stream: ClientReadableStream<WatchResponse>

  constructor(client: LockkeeperClient, name: string, afterRevision?: number) {
    this.#stream = client.watch({ name, afterRevision })
    this.#stream.on('data', (part: WatchResponse) => this.parts.push(part))
    this.#stream.on('error', () => undefined)
    this.#stream.on('status', ({ code, details, metadata }: StatusObject) => {
      this.ending = { status: status[code]!, code: refusalCode(metadata), message: details }
    })
  }

  /** Resolves with the first part. */
  static async begin(client: LockkeeperClient, name: string, afterRevision?: number): Promise<RawWatch> {
    const watch = new RawWatch(client, name, afterRevision)
    await until(() => watch.parts.length > 0 || watch.ending !== undefined)
    if (watch.ending !== undefined) throw new Error(`no part: ${JSON.stringify(watch.ending)}`)
    return watch
  }

  get changes(): ClaimChange[] {
    return this.parts.flatMap(({ changes }) => changes)
  }

  /** 'granted 7', 'queued 0', 'left 7 released', … in order. */
  get words(): string[] {
    return this.changes.map(({ kind, claim, reason }) => {
      const why = reason === LeaveReason.UNSPECIFIED ? '' : ` ${LeaveReason[reason]}`
      return `${ChangeKind[kind]} ${claim?.token}${why}`.toLowerCase()
    })
  }

  get states(): NameState[] {
    return this.parts.flatMap(({ state }) => state ?? [])
  }

  /** Everything up to this revision has been received. */
  get revision(): number {
    return this.parts.at(-1)!.revision
  }

  async end(): Promise<Ending> {
    await until(() => this.ending !== undefined)
    return this.ending!
  }

  /** Stops reading until `resume`. */
  pause(): void {
    this.#stream.pause()
  }

  resume(): void {
    this.#stream.resume()
  }

  async close(): Promise<void> {
    this.#stream.cancel()
    await this.end()
  }
}
