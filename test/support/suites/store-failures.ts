import assert from 'node:assert/strict'
import { after, before, it } from 'node:test'
import type { Outcome } from '../../../src/client/index.js'
import { Relay } from '../../compatibility/guards/relay.js'

/** Real servers that have a counter for each writer. */
export interface FailingStore extends AsyncDisposable {
  /** The address of the present primary. */
  readonly url: string
  /** The last of these requests makes a write take effect. */
  readonly requestsOfWrite: readonly RegExp[]
  create?(name: string): Promise<unknown>
  /** Reads the counter on the present primary. */
  count(name: string): Promise<number>
  restart(): Promise<void>
  /** Each makes the primary read-only in another way, and changes `url`. */
  readonly failovers: readonly (readonly [kind: string, failOver: () => Promise<void>])[]
}

/** A library with the settings of the manual. */
export interface CounterWriter extends AsyncDisposable {
  /** The size of its pool. */
  readonly connections: number
  /** Adds 1 to its counter. After an error, it applies the remedy of the manual, if that names one. */
  write(): Promise<{ outcome: Outcome; message?: string }>
}

/** `url` leads through a relay to the store. */
export type OpenWriter = (url: string, name: string, store: FailingStore) => Promise<CounterWriter>

/** A write happens at most once, its outcome is true, and the writer recovers. All writers meet each failure together. */
export function storeFailuresContract(
  start: () => Promise<FailingStore>,
  writers: Readonly<Record<string, OpenWriter>>,
): void {
  let store: FailingStore
  const rows: CheckedWriter[] = []
  before(async () => {
    store = await start()
    for (const [name, open] of Object.entries(writers)) {
      await store.create?.(name)
      const relay = await Relay.to(store.url)
      rows.push(new CheckedWriter(name, store, relay, await open(relay.url, name, store)))
    }
  })
  after(async () => {
    for (const row of rows) await row[Symbol.asyncDispose]()
    await store?.[Symbol.asyncDispose]()
  })
  const forEach = async (action: (row: CheckedWriter) => Promise<unknown>): Promise<void> => {
    const results = await Promise.allSettled(rows.map(action))
    assert.deepEqual(
      results.flatMap((result, k) =>
        result.status === 'rejected' ? `${rows[k]!.name}: ${result.reason}` : [],
      ),
      [],
    )
  }

  it('writes once if the reply is lost', () =>
    forEach(async (row) => {
      await row.recover()
      row.relay.loseReplyTo(...store.requestsOfWrite)
      assert.equal((await row.write()).added, 1)
      assert.equal(row.relay.lostReplies, 1)
      await row.recover()
    }))

  it('recovers after a restart', async () => {
    await forEach((row) => row.fillPool())
    await store.restart()
    await forEach((row) => row.recover())
  })

  it('leaves an old primary that is read-only', async () => {
    for (const [, failOver] of store.failovers) {
      await forEach((row) => row.fillPool())
      await failOver()
      await forEach(async (row) => {
        // After a restart, the first writes only find their connections broken.
        for (let k = 0; k <= row.writer.connections; k++) await row.write()
        row.relay.redirect(store.url)
        await row.recover()
      })
    }
  })
}

class CheckedWriter implements AsyncDisposable {
  readonly name: string
  readonly relay: Relay
  readonly #store: FailingStore
  readonly writer: CounterWriter

  constructor(name: string, store: FailingStore, relay: Relay, writer: CounterWriter) {
    this.name = name
    this.relay = relay
    this.#store = store
    this.writer = writer
  }

  async write(): Promise<{ outcome: Outcome; message?: string; added: number }> {
    const before = await this.#store.count(this.name)
    const result = await this.writer.write()
    const added = (await this.#store.count(this.name)) - before
    const allowed = { done: [1], notDone: [0], unknown: [0, 1] }[result.outcome]
    assert.ok(allowed.includes(added), `a write has added ${added}, and reported ${JSON.stringify(result)}`)
    return { ...result, added }
  }

  async fillPool(): Promise<void> {
    await Promise.all(Array.from({ length: this.writer.connections }, () => this.writer.write()))
  }

  /** Each connection of the pool may fail once. */
  async recover(): Promise<void> {
    const { connections } = this.writer
    const failures: unknown[] = []
    for (let k = 0; k < connections + 2; k++) {
      const { outcome, message } = await this.write()
      if (outcome !== 'done') failures.push(message)
    }
    assert.ok(failures.length <= connections, `${failures.length} writes have failed: ${failures.join('; ')}`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.writer[Symbol.asyncDispose]()
    this.relay[Symbol.dispose]()
  }
}
