import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { readSparingHolders } from '../../../../src/gateway/admission/holder-reads.js'
import { WriteDeadlines } from '../../../../src/gateway/admission/write-deadlines.js'
import { ScanCursors } from '../../../../src/gateway/redis/keys/key-listing.js'
import { RedisConnection } from '../../../../src/gateway/redis/redis-connection.js'
import { ScriptCache } from '../../../../src/gateway/redis/script-cache.js'
import { ABSENT } from '../../../../src/protocol/key-calls.js'
import { RawRedisClient } from './raw-client.js'

const NO_KEY = { modRevision: ABSENT, value: undefined, token: 0, ttlLeftMs: undefined }

/** A Redis port on a map in place of the core, so that a test can delay and fail calls. Its time stands still. */
export class MemoryPort implements Disposable {
  readonly keys = new Map()
  /** The methods that were called. */
  readonly calls: string[] = []
  readonly warnings: string[] = []
  readonly warnedFields: object[] = []
  readonly sockets: Socket[] = []
  readonly buffers = { heldBytes: 0 }
  /** Runs before each call. It may wait or throw. */
  before = (_method: string, _request): unknown => undefined
  readonly health: { isHealthy: boolean | Promise<boolean> } = { isHealthy: true }
  /** A test calls these to report a lost node. */
  readonly lossListeners = new Set<(address: string) => void>()
  /** A test calls these listeners to report a change. */
  readonly watches = new Set()
  nowMs = 0
  #revision = 1
  readonly #server = createServer({ noDelay: true }).listen(0, '127.0.0.1')
  readonly #listening = once(this.#server, 'listening')

  constructor() {
    const scripts = new ScriptCache()
    const cursors = new ScanCursors()
    const logger = {
      warn: (fields, text) => this.warnings.push(text) && this.warnedFields.push(fields),
      error: console.error,
    }
    const addresses = { own: 'node-1.example:7401', others: ['[::1]:7402'] }
    const calls = {
      readKeys: (request) => readSparingHolders((each) => this.#read(each), request),
      swap: (request) => this.#swap(request),
      listNames: ({ prefix, after, pageSize }) => {
        const names = [...this.keys.keys()].filter((name) => name.startsWith(prefix) && name > after).sort()
        return {
          names: names.slice(0, pageSize).map((name) => ({ name, holderCount: 1 })),
          hasMore: names.length > pageSize,
        }
      },
      watch: (method, request, _, listener) => {
        this.watches.add(listener)
        const first = method === 'watchKeys' ? this.#read(request) : Promise.resolve({ names: [] })
        first.then(listener.onSnapshot, listener.onEnd)
        return () => this.watches.delete(listener)
      },
    }
    this.#server.on('connection', (socket) => {
      const id = this.sockets.push(socket)
      new RedisConnection(socket, {
        id,
        peer: 'test',
        calls,
        deadlines: new WriteDeadlines(() => this.nowMs),
        buffers: this.buffers,
        scripts,
        cursors,
        addresses,
        health: this.health,
        monitor: {
          subscribe: (listener) => this.lossListeners.add(listener),
          unsubscribe: (listener) => this.lossListeners.delete(listener),
        },
        logger,
      })
    })
  }

  async connect(): Promise<RawRedisClient> {
    return RawRedisClient.connect(await this.address())
  }

  async address(): Promise<string> {
    await this.#listening
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  [Symbol.dispose](): void {
    this.#server.close()
    for (const socket of this.sockets) socket.destroy()
  }

  async #read(request) {
    this.calls.push('read')
    await this.before('read', request)
    return { keys: request.keys.map(this.#stateOf) }
  }

  async #swap(request) {
    this.calls.push('swap')
    await this.before('swap', request)
    if (request.keys.some((key) => key.seen !== this.#stateOf(key).modRevision))
      return { outcome: 'changed', keys: request.keys.map(this.#stateOf) }
    return { outcome: 'applied', keys: request.keys.map((key) => this.#write(key)) }
  }

  #write({ name, write }) {
    const old = this.#stateOf({ name })
    if (write?.kind === 'remove') this.keys.delete(name)
    if (write?.kind !== 'put') return { revision: 0, token: 0 }
    const revision = ++this.#revision
    const token = old === NO_KEY || write.isNewHolder ? revision : old.token
    const ttlLeftMs = write.lifetime.kind === 'unchanged' ? old.ttlLeftMs : write.lifetime.ttlMs
    this.keys.set(name, {
      modRevision: revision,
      value: write.value ?? old.value,
      token,
      ttlLeftMs,
      isOwn: true,
    })
    return { revision, token }
  }

  readonly #stateOf = ({ name }) => this.keys.get(name) ?? NO_KEY
}
