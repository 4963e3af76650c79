import assert from 'node:assert/strict'
import { cpSync, mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { connect, type Keeper, type Lock } from '../../../src/client/index.js'
import type { Machines } from './machines.js'

const WAIT_MS = 60_000
const HELD = 'orders/held'

/** A program that uses the cluster while an operator works on it. It holds one lock, and starts a new client after each step. */
export class UsingService {
  /** Whether it is the user "billing", which may lock only "orders/". Otherwise it is the administrator. */
  isRestricted = false
  readonly #machines: Machines
  #holder: { keeper: Keeper; lock: Lock } | undefined
  #greatestToken = 0
  #certificates: string | undefined

  constructor(machines: Machines) {
    this.#machines = machines
  }

  /**
   * Checks that new clients are served, and that the lock is still held. One client has the files from before the step, because an
   * operator can't replace those of nodes and clients at the same moment.
   */
  async check(): Promise<void> {
    const previous = this.#certificates
    this.#certificates = this.#copy(this.#original)
    if (this.#holder === undefined) {
      const keeper = await this.connect(this.#original)
      this.#holder = { keeper, lock: await this.#lock(keeper, HELD) }
    }
    for (const tls of [previous, this.#certificates]) if (tls !== undefined) await this.#checkClient(tls)
    this.#holder.lock.assertHeld()
  }

  /** Releases the lock. The next check starts the service again. */
  async stop(): Promise<void> {
    await this.#holder?.keeper.close({ waitFor: 'work' })
    this.#holder = undefined
    this.#certificates = undefined
  }

  async connect(tls: string): Promise<Keeper> {
    const addresses = await this.#machines.run('printenv LOCKKEEPER_ADDRESSES')
    return await connect(addresses, { tls, ttlMs: 120_000, connectTimeoutMs: WAIT_MS })
  }

  get #original(): string {
    return join(this.#machines.workstation, 'certs/clients', this.isRestricted ? 'billing' : 'admin')
  }

  /** Clients with the same directory would share a connection, and not show whether a new one is accepted. */
  #copy(directory: string): string {
    const copy = mkdtempSync(join(this.#machines.workstation, '../client-'))
    cpSync(directory, copy, { recursive: true })
    return copy
  }

  async #checkClient(tls: string): Promise<void> {
    await using keeper = await this.connect(this.#copy(tls))
    await using _order = await this.#lock(keeper, 'orders/42')
    assert.equal(await keeper.tryLock(HELD), null)
    if (this.isRestricted) await assert.rejects(keeper.lock('payroll/1'), { code: 'PERMISSION_DENIED' })
  }

  async #lock(keeper: Keeper, name: string): Promise<Lock> {
    const lock = await keeper.lock(name, { waitMs: WAIT_MS })
    assert.ok(lock.token > this.#greatestToken, `token ${lock.token} follows ${this.#greatestToken}`)
    this.#greatestToken = lock.token
    return lock
  }
}
