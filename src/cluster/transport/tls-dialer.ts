import type { Socket } from 'node:net'
import {
  type ConnectionOptions,
  connect,
  createSecureContext,
  type SecureContext,
  type TLSSocket,
} from 'node:tls'
import { systemClock } from '../../platform/clock.js'
import { SocketFilter } from '../../platform/port/index.js'
import type { CredentialFiles, Credentials } from '../../platform/tls/credential-files.js'
import {
  type CertificatesCheck,
  chainCheckOf,
  RECORD,
  recordBytes,
  Tls13Handshake,
} from '../../platform/tls/handshake.js'
import { decryptorOf, type RecordDecryptor } from '../../platform/tls/record-decryptor.js'
import { tlsOptionsOf } from '../../platform/tls/tls-options.js'
import { HandshakeError } from '../../platform/tls/wire-reader.js'
import { WorkQueue } from '../../platform/work-queue.js'

/** More than a client may send: a server also lists the authorities that it accepts, and all public ones take 16 KiB. */
const SERVER_HANDSHAKE_BYTES_MAX = 32 * 1024

/**
 * Begins TLS 1.3 as a client, with the checks that the ports of a node apply to their clients: a client with the permission `members` chooses
 * the addresses that all nodes connect to.
 */
export class TlsDialer {
  readonly #files: CredentialFiles
  readonly #workQueue = new WorkQueue(systemClock)
  #used: { readonly credentials: Credentials; readonly context: SecureContext } | undefined

  constructor(files: CredentialFiles) {
    this.#files = files
  }

  /** `socket` may still be connecting. If it fails, or the server is refused, the result emits that error. */
  secure(socket: Socket, options: ConnectionOptions): TLSSocket {
    const credentials = this.#files.current()
    if (credentials !== this.#used?.credentials) {
      const context = createSecureContext({ ...tlsOptionsOf(credentials), minVersion: 'TLSv1.3' })
      this.#used = { credentials, context }
    }
    const input = new ServerInput(socket, this.#workQueue, chainCheckOf(credentials.authorities))
    const secured = connect({ ...options, socket: input, secureContext: this.#used.context })
    return secured.on('keylog', (line) => {
      const decryptor = decryptorOf('SERVER', line, secured)
      if (decryptor !== undefined) input.decryptWith(decryptor)
    })
  }
}

/** A socket as TLS sees it. During the handshake, each record is checked and passed on in a step of its own. Later data passes unchanged. */
class ServerInput extends SocketFilter {
  readonly #workQueue: WorkQueue
  readonly #checkChain: CertificatesCheck
  /** Undefined until TLS has read the hello of the server. */
  #handshake: Tls13Handshake | undefined
  #passedBytes = 0
  /** Received, and not passed on yet. */
  #rest: Buffer = Buffer.alloc(0)

  constructor(socket: Socket, workQueue: WorkQueue, checkChain: CertificatesCheck) {
    super(socket)
    this.#workQueue = workQueue
    this.#checkChain = checkChain
    socket.on('data', (piece: Buffer) => this.#receive(piece))
    socket.on('end', () => this.#inOrder(() => this.push(null)))
    socket.on('error', (error) => this.destroy(error))
    socket.on('close', () => this.#inOrder(() => this.destroy()))
  }

  decryptWith(decryptor: RecordDecryptor): void {
    this.#handshake = new Tls13Handshake(this.#checkChain, decryptor)
  }

  override _read(): void {
    if (this.#isDirect) this.source.resume()
  }

  get #hasServerFinished(): boolean {
    return this.#handshake?.isFinished ?? false
  }

  get #isDirect(): boolean {
    return this.#hasServerFinished && this.#rest.length === 0
  }

  /** After the records that still wait: one of them may be an alert with the reason. */
  #inOrder(action: () => void): void {
    this.#workQueue.add(this, () => {
      action()
      return false
    })
  }

  #receive(piece: Buffer): void {
    if (this.#isDirect) {
      if (!this.push(piece)) this.source.pause()
      return
    }
    this.#rest = Buffer.concat([this.#rest, piece])
    this.source.pause()
    this.#workQueue.add(this, () => this.#step())
  }

  #step(): boolean {
    if (this.destroyed) return false
    try {
      if (this.#hasServerFinished) this.push(this.#take(this.#rest.length))
      else if (this.#passRecord()) return true
      this.source.resume()
    } catch (error) {
      if (!(error instanceof HandshakeError)) throw error
      this.destroy(new Error(`TLS: ${error.message}`))
    }
    return false
  }

  /** Returns whether more data follows the record; false if the record is incomplete. @throws HandshakeError */
  #passRecord(): boolean {
    const type = this.#rest[0]!
    if (type < RECORD.changeCipher || type > RECORD.data)
      throw new HandshakeError('the peer does not use TLS')
    const bytes = recordBytes(this.#rest)
    if (this.#passedBytes + bytes > SERVER_HANDSHAKE_BYTES_MAX)
      throw new HandshakeError(
        `more than ${SERVER_HANDSHAKE_BYTES_MAX} bytes in the handshake; has the peer too many authorities in its ca.crt?`,
      )
    if (this.#rest.length < bytes) return false
    if (type === RECORD.data && this.#handshake === undefined)
      throw new HandshakeError('an encrypted record comes before the hello')
    const record = this.#take(bytes)
    // Unencrypted records pass: in TLS 1.3, OpenSSL accepts nothing but a hello in them.
    this.#handshake?.check(record)
    this.push(record)
    return this.#rest.length > 0
  }

  #take(bytes: number): Buffer {
    const taken = this.#rest.subarray(0, bytes)
    this.#rest = this.#rest.subarray(bytes)
    this.#passedBytes += bytes
    return taken
  }
}
