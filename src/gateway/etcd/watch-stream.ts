import { CALLER_LEFT, STATUS } from '../../protocol/refusal.js'
import { asEtcdError, ETCD_ERRORS, lockkeeperError, notServed } from './etcd-error.js'
import type { KeyCore } from './key-core.js'
import { headerAt } from './view.js'
import { eventsBetween, eventsSince, watchedKeyOf } from './watched-key.js'
import {
  type EtcdEvent,
  EtcdEventType,
  EtcdFilter,
  type EtcdKeyValue,
  type EtcdWatchCreation,
  type EtcdWatchRequest,
  type EtcdWatchResponse,
} from './wire/etcd.js'

/** The watch id of a response that concerns no watch, or all watches. */
const NO_WATCH = '-1'
const ANY_ID = '0'

export interface ResponseStream<Response> {
  /** Resolves when the response is written, or the call is over. */
  send(response: Response): Promise<void>
  fail(error: unknown): void
}

interface OpenWatch {
  readonly id: string
  readonly stop: AbortController
  /** The client has been sent all events up to this revision. Undefined until the creation is confirmed. */
  revision: number | undefined
}

export class WatchStream {
  readonly #core: KeyCore
  readonly #responses: ResponseStream<EtcdWatchResponse>
  readonly #watches = new Map<string, OpenWatch>()
  #nextId = 0
  #onEmpty = (): void => undefined

  constructor(core: KeyCore, responses: ResponseStream<EtcdWatchResponse>) {
    this.#core = core
    this.#responses = responses
  }

  /** Must not be called concurrently, because clients match responses to create requests by their order. */
  async handle({ request }: EtcdWatchRequest): Promise<void> {
    if (request?.$case === 'create') await this.#create(request.value)
    else if (request?.$case === 'cancel') await this.#cancel(request.value.watchId, '')
    else if (request?.$case === 'progress' && this.#watches.size > 0) {
      const revisions = [...this.#watches.values()].map(({ revision }) => revision ?? 0)
      await this.#send(NO_WATCH, Math.min(...revisions), {})
    }
  }

  /** Resolves when the stream has no watch. Call it once, after the last request has been handled. */
  async untilEmpty(): Promise<void> {
    if (this.#watches.size === 0) return
    await new Promise<void>((resolve) => {
      this.#onEmpty = resolve
    })
  }

  close(): void {
    for (const { stop } of this.#watches.values()) stop.abort(CALLER_LEFT)
    this.#watches.clear()
  }

  #create(creation: EtcdWatchCreation): Promise<void> {
    if (creation.watchId !== ANY_ID && this.#watches.has(creation.watchId))
      return this.#refuse('mvcc: duplicate watch ID provided on the WatchStream')
    let id = creation.watchId
    if (id === ANY_ID)
      do id = String(this.#nextId++)
      while (this.#watches.has(id))
    const watch: OpenWatch = { id, stop: new AbortController(), revision: undefined }
    this.#watches.set(id, watch)
    return new Promise((resolve) => {
      void this.#run(watch, creation, resolve)
        .catch((error) => this.#onFailed(watch, error))
        .finally(resolve)
    })
  }

  async #run(watch: OpenWatch, creation: EtcdWatchCreation, onCreated: () => void): Promise<void> {
    const { startRevision, filters, prevKv } = creation
    if (filters.some((filter) => EtcdFilter[filter] === undefined)) throw notServed('this filter')
    const hidesPuts = filters.includes(EtcdFilter.NO_PUT)
    const hidesDeletes = filters.includes(EtcdFilter.NO_DELETE)
    const watched = watchedKeyOf(creation)
    let before: EtcdKeyValue | undefined
    const query = { ...watched.query, fromRevision: startRevision }
    for await (const snapshot of this.#core.watch(query, watch.stop.signal)) {
      const { revision } = snapshot
      const shown = watched.shown(snapshot)
      let events: EtcdEvent[] = []
      if (watch.revision !== undefined) events = eventsBetween(before, shown, revision)
      else {
        if (startRevision > revision + 1) throw futureRevision(startRevision, revision)
        if (startRevision > 0) events = eventsSince(watched, snapshot, startRevision)
        watch.revision = events.length > 0 ? startRevision - 1 : revision
        void this.#send(watch.id, revision, { created: true }).then(onCreated)
      }
      before = shown
      events = events.filter(({ type }) => !(type === EtcdEventType.PUT ? hidesPuts : hidesDeletes))
      if (!prevKv) events = events.map(({ type, kv }) => ({ type, kv, prevKv: undefined }))
      if (events.length > 0 && !watch.stop.signal.aborted) await this.#send(watch.id, revision, { events })
      watch.revision = revision
    }
  }

  /** A transient error ends the whole stream, because only then do clients watch again. */
  async #onFailed(watch: OpenWatch, cause: unknown): Promise<void> {
    if (watch.stop.signal.aborted) return
    const error = asEtcdError(cause)
    if (error === undefined || cause === ETCD_ERRORS.noLeader) return this.#responses.fail(cause)
    // Report a timeout rather than "no leader", after which etcd's Go client would give up.
    if (error.status === STATUS.UNAVAILABLE || error === ETCD_ERRORS.tooManyRequests)
      return this.#responses.fail(ETCD_ERRORS.timedOut)
    if (watch.revision !== undefined) return await this.#cancel(watch.id, error.message)
    this.#watches.delete(watch.id)
    await this.#refuse(error.message)
  }

  async #cancel(id: string, cancelReason: string): Promise<void> {
    const watch = this.#watches.get(id)
    if (watch === undefined) return
    this.#watches.delete(id)
    watch.stop.abort(CALLER_LEFT)
    await this.#send(id, watch.revision ?? 0, { canceled: true, cancelReason })
    if (this.#watches.size === 0) this.#onEmpty()
  }

  #refuse(cancelReason: string): Promise<void> {
    return this.#send(NO_WATCH, 0, { created: true, canceled: true, cancelReason })
  }

  #send(watchId: string, revision: number, fields: Partial<EtcdWatchResponse>): Promise<void> {
    const nothing = { created: false, canceled: false, cancelReason: '', events: [] }
    return this.#responses.send({ header: headerAt(revision), watchId, ...nothing, ...fields })
  }
}

function futureRevision(startRevision: number, revision: number): Error {
  const text = `the watch starts at revision ${startRevision}, and the newest one is ${revision}; read again, and watch from there`
  return lockkeeperError(STATUS.INVALID_ARGUMENT, text)
}
