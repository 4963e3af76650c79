import { pathOf } from '../../machine/keys/queue-keys.js'
import type { QueuedWork } from '../../platform/work-queue.js'
import { KEY_CALLS, type KeysQuery, type ReadKeysRequest } from '../../protocol/key-calls.js'
import { RefusalError } from '../../protocol/refusal.js'
import { charged, inCallStep } from '../call-step.js'
import type { Caller } from '../caller.js'
import type { FrontEnd } from '../front-end.js'
import type { StateReads } from '../state-reads.js'
import type { Watches } from '../watches.js'
import { checkQuery, snapshotOf } from './key-messages.js'

/** Throws `UNSUPPORTED` below feature level 3. This node's state must be at least as new as the call. */
export function checkLevel({ context }: FrontEnd): void {
  const { level } = context.replica.machine
  if (level >= 3) return
  const message = `keys and leases need feature level 3, and the cluster is on level ${level}; upgrade all nodes`
  throw new RefusalError('UNSUPPORTED', message)
}

/** The calls that read and watch keys, by name. */
export class KeyReads {
  readonly #frontEnd: FrontEnd
  readonly #reads: StateReads
  readonly #watches: Watches

  constructor(frontEnd: FrontEnd, reads: StateReads, watches: Watches) {
    this.#frontEnd = frontEnd
    this.#reads = reads
    this.#watches = watches
  }

  readonly readKeys = async (request: ReadKeysRequest, caller: Caller): Promise<Buffer> => {
    checkQuery(request)
    const { workQueue } = this.#frontEnd.context
    const guess = request.isConfirmed
      ? undefined
      : await inCallStep(workQueue, caller, () => this.#guess(request, caller))
    return guess ?? (await this.#reads.read(caller, () => this.#encoded(request, caller)))
  }

  /** Each response is made when `put` has written the one before. Never resolves; rejects when the watch ends. */
  readonly watchKeys = async (
    query: KeysQuery,
    caller: Caller,
    put: (response: Buffer) => Promise<void>,
  ): Promise<never> => {
    checkQuery(query)
    await this.#reads.confirm(caller)
    const { attachments, replica, watchQueue } = this.#frontEnd.context
    const names = [...query.keys, ...query.queues].map(({ name }) => name)
    const paths = [
      ...query.keys.map(({ name, key }) => pathOf(name, key)),
      ...query.queues.map(({ name }) => name),
    ]
    const respond = async (): Promise<void> => {
      caller.permission.check()
      const denied = replica.machine.access.rules.check(caller.principal, 'watch', names)
      if (denied !== undefined) throw RefusalError.of(denied)
      await put(charged(watchQueue, this.#encoded(query, caller)))
    }
    return await this.#watches.run(caller, (end) => {
      const sender = new PacedSender((step) => watchQueue.add(caller.connection, step), respond, end)
      const stops = paths.map((path) => attachments.onKeyChanged(path, sender.wake))
      sender.wake()
      return () => {
        sender.stop()
        for (const stop of stops) stop()
      }
    })
  }

  /** Undefined if this node would refuse: its level or its access policy may be out of date. */
  #guess(query: KeysQuery, caller: Caller): Buffer | undefined {
    try {
      caller.permission.check()
      return charged(this.#frontEnd.context.workQueue, this.#encoded(query, caller))
    } catch (error) {
      if (error instanceof RefusalError) return undefined
      throw error
    }
  }

  #encoded(query: KeysQuery, { principal }: Caller): Buffer {
    checkLevel(this.#frontEnd)
    return KEY_CALLS.readKeys.responseSerialize(snapshotOf(this.#frontEnd.context.replica, principal, query))
  }
}

/** Sends one response at a time, and one more after any number of wakeups meanwhile. */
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
