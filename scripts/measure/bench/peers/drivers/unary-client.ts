import { promisify } from 'node:util'
import { credentials } from '@grpc/grpc-js'
import {
  AcquireRequest,
  type AcquireResponse,
  type OpenSessionResponse,
  ReleaseRequest,
  type SessionCredentials,
} from '../../../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { LockkeeperClient } from '../../../grpc-client.js'

const READY_MS_MAX = 30_000
/** The longest, because the session is not renewed. */
const TTL_MS = 86_400_000
const ACQUIRE = AcquireRequest.decode(new Uint8Array())
const RELEASE = ReleaseRequest.decode(new Uint8Array())

/** A session that uses only unary calls, through a generated grpc-js client with its default options. */
export class UnaryClient {
  readonly #client: LockkeeperClient
  /** By slot. */
  readonly #seqs: number[] = []
  #session: SessionCredentials | undefined

  constructor(address: string) {
    this.#client = new LockkeeperClient(address, credentials.createInsecure())
  }

  async open(): Promise<this> {
    await promisify(this.#client.waitForReady).call(this.#client, Date.now() + READY_MS_MAX)
    const opened = await call<OpenSessionResponse>((done) =>
      this.#client.openSession({ ttlMs: TTL_MS, label: 'bench', key: 0 }, done),
    )
    this.#session = opened.session
    return this
  }

  /** Resolves with the function that releases the lock. */
  async lock(name: string, slot: number): Promise<() => Promise<unknown>> {
    const session = this.#session
    const seq = (this.#seqs[slot] ?? 0) + 1
    this.#seqs[slot] = seq + 1
    const { token } = await call<AcquireResponse>((done) =>
      this.#client.acquire({ ...ACQUIRE, session, slot, seq, names: [name] }, done),
    )
    return () =>
      call((done) => this.#client.release({ ...RELEASE, session, slot, seq: seq + 1, token }, done))
  }

  close(): Promise<unknown> {
    return call((done) => this.#client.closeSession({ session: this.#session }, done))
  }
}

function call<T>(begin: (done: (error: Error | null, response?: T) => void) => void): Promise<T> {
  return new Promise((resolve, reject) =>
    begin((error, response) => (error ? reject(error) : resolve(response!))),
  )
}
