import { NOBODY } from '../../../raft/index.js'
import { pathOf } from '../../machine/keys/queue-keys.js'
import type { QueuedWork } from '../../platform/work-queue.js'
import {
  ABSENT,
  KEY_CALLS,
  KEY_LIMITS,
  type KeyId,
  type KeysQuery,
  type ReadKeysRequest,
  type WatchFreedRequest,
  type WatchKeysRequest,
} from '../../protocol/key-calls.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { Caller } from '../access/caller.js'
import { inCallStep } from '../requests/call-step.js'
import type { StateReads } from '../requests/state-reads.js'
import type { ServedClients } from '../served-clients.js'
import type { Watches } from '../watch/watches.js'
import { checkQuery, snapshotOf } from './key-messages.js'

const SLOW_CONSUMER = new RefusalError('BUSY', 'this watch has fallen too far behind; watch again')

export class KeyReads {
  readonly #servedClients: ServedClients
  readonly #reads: StateReads
  readonly #watches: Watches

  constructor(servedClients: ServedClients, reads: StateReads, watches: Watches) {
    this.#servedClients = servedClients
    this.#reads = reads
    this.#watches = watches
  }

  readonly readKeys = async (request: ReadKeysRequest, caller: Caller): Promise<Buffer> => {
    checkKept(request)
    const { workQueue } = this.#servedClients.context
    const guess = request.isConfirmed
      ? undefined
      : await inCallStep(workQueue, caller, () => this.#guess(request, caller))
    return guess ?? (await this.#reads.read(caller, () => this.#encoded(request, caller, 'read')))
  }

  /**
   * Sends the state of the keys after each change, one response at a time. Never resolves, and rejects when
   * the watch ends.
   */
  readonly watchKeys = async (
    query: WatchKeysRequest,
    caller: Caller,
    put: (response: Buffer) => Promise<void>,
  ): Promise<never> => {
    checkKept(query)
    if (!this.#mayWatchAtOnce(query)) await this.#reads.confirm(caller)
    const { attachments, workQueue } = this.#servedClients.context
    const paths = [
      ...query.keys.map(({ name, key }) => pathOf(name, key)),
      ...query.queues.map(({ name }) => name),
    ]
    const respond = async (): Promise<void> => {
      caller.permission.check()
      await put(this.#encoded(query, caller, 'watch'))
    }
    let wake = (): void => undefined
    const start = (end: (error: unknown) => void): (() => void) => {
      const sender = new PacedSender((step) => workQueue.add(caller.connection, step), respond, end)
      const stops = paths.map((path) => attachments.onKeyChanged(path, sender.wake))
      wake = sender.wake
      wake()
      return () => {
        sender.stop()
        for (const stop of stops) stop()
      }
    }
    const needsLeader = query.needsLeader ?? false
    return await this.#watches.run(caller, start, { needsLeader, onPolicyChanged: () => wake() })
  }

  /** Sends the names under a prefix as they become free. Never resolves, and rejects when the watch ends. */
  readonly watchFreed = async (
    { prefix }: WatchFreedRequest,
    caller: Caller,
    put: (response: Buffer) => Promise<void>,
  ): Promise<never> => {
    checkQuery({ keys: [{ name: prefix, key: '' }], queues: [] })
    await this.#reads.confirm(caller)
    const { attachments, replica, workQueue } = this.#servedClients.context
    const isShown = (name: string): boolean =>
      name.startsWith(prefix) &&
      replica.machine.keys.modRevisionOf(name, '') === ABSENT &&
      replica.machine.access.rules.authorize(caller.principal, 'watch', name).isAllowed
    let unread: number | undefined
    let sender: PacedSender | undefined
    let responses = 0
    const respond = async (): Promise<void> => {
      caller.permission.check()
      const page = unread === undefined ? [] : attachments.vacated.read(unread, KEY_LIMITS.keysMax)
      if (page === undefined) throw SLOW_CONSUMER
      unread = page.length < KEY_LIMITS.keysMax ? undefined : unread! + page.length
      if (unread !== undefined) sender?.wake()
      const names = page.filter(isShown)
      if (responses++ === 0 || names.length > 0) await put(KEY_CALLS.watchFreed.responseSerialize({ names }))
    }
    const start = (end: (error: unknown) => void): (() => void) => {
      sender = new PacedSender((step) => workQueue.add(caller.connection, step), respond, end)
      sender.wake()
      const stop = attachments.vacated.listen(prefix, (position) => {
        unread ??= position
        sender?.wake()
      })
      return () => {
        sender?.stop()
        stop()
      }
    }
    return await this.#watches.run(caller, start, {
      needsLeader: true,
      onPolicyChanged: () => sender?.wake(),
    })
  }

  /**
   * True if the watch can skip the linearizable read. It can't without a leader, because the client must be
   * sent elsewhere, or with access control, because this node's policy may be outdated.
   */
  #mayWatchAtOnce({ fromRevision = 0 }: WatchKeysRequest): boolean {
    const { machine, status } = this.#servedClients.context.replica
    const hasReached = fromRevision > 0 && machine.revision >= fromRevision
    return hasReached && status.leader !== NOBODY && !machine.access.policy.isEnabled
  }

  /**
   * Reads the possibly stale local state. Returns undefined instead of refusing, because the access policy
   * may be outdated.
   */
  #guess(query: KeysQuery, caller: Caller): Buffer | undefined {
    try {
      caller.permission.check()
      return this.#encoded(query, caller, 'guess')
    } catch (error) {
      if (error instanceof RefusalError) return undefined
      throw error
    }
  }

  /**
   * Encodes the result of a query. A `guess`, which is a possibly stale read, never omits a key for lack of
   * permission.
   */
  #encoded(query: KeysQuery, { principal }: Caller, use: 'guess' | 'read' | 'watch'): Buffer {
    const { replica } = this.#servedClients.context
    const checkWatched = (watched: readonly { readonly name: string }[]): void => {
      if (use !== 'watch') return
      const denied = replica.machine.access.rules.check(
        principal,
        'watch',
        watched.map(({ name }) => name),
      )
      if (denied !== undefined) throw RefusalError.of(denied)
    }
    const kept = keptOf(query, (id) => {
      const single = { keys: [id], queues: [] }
      checkQuery(single)
      if (use === 'guess' || !replica.machine.access.policy.isEnabled) return
      if (snapshotOf(replica, principal, single).keys[0]!.modRevision === ABSENT) checkWatched([id])
    })
    checkWatched([...kept.keys, ...kept.queues])
    const snapshot = snapshotOf(replica, principal, kept)
    if (kept === query) return KEY_CALLS.readKeys.responseSerialize(snapshot)
    const omitted = query.keys.flatMap((id, k) => (kept.keys.includes(id) ? [] : k))
    return KEY_CALLS.readKeys.responseSerialize({ ...snapshot, omitted })
  }
}

/** If the query has `omitsRefused`, drops the keys that `check` refuses. Throws if it refuses them all. */
function keptOf(query: KeysQuery, check: (id: KeyId) => void): KeysQuery {
  if (!query.omitsRefused) return query
  let refusal: RefusalError | undefined
  const keys = query.keys.filter((id) => {
    try {
      check(id)
      return true
    } catch (error) {
      if (!(error instanceof RefusalError)) throw error
      refusal = error
      return false
    }
  })
  if (refusal === undefined) return query
  if (keys.length === 0) throw refusal
  return { keys, queues: query.queues }
}

function checkKept(query: KeysQuery): void {
  checkQuery(keptOf(query, (id) => checkQuery({ keys: [id], queues: [] })))
}

/** Sends one response at a time. Any number of wakeups during a send cause one more response. */
class PacedSender {
  readonly #schedule: (step: () => boolean) => QueuedWork
  readonly #send: () => Promise<void>
  readonly #onFailed: (error: unknown) => void
  #queued: QueuedWork | undefined
  #isBusy = false
  #isDue = false
  #isStopped = false

  constructor(
    schedule: (step: () => boolean) => QueuedWork,
    send: () => Promise<void>,
    onFailed: (error: unknown) => void,
  ) {
    this.#schedule = schedule
    this.#send = send
    this.#onFailed = onFailed
  }

  readonly wake = (): void => {
    this.#isDue = true
    if (this.#isBusy || this.#isStopped) return
    this.#isBusy = true
    this.#queued = this.#schedule(() => {
      this.#queued = undefined
      this.#isDue = false
      this.#send().then(() => this.#onSent(), this.#onFailed)
      return false
    })
  }

  stop(): void {
    this.#isStopped = true
    this.#queued?.cancel()
  }

  #onSent(): void {
    this.#isBusy = false
    if (this.#isDue) this.wake()
  }
}
