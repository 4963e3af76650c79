import { X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import { createServer, type Server, type TLSSocket } from 'node:tls'
import type { Clock, Timer } from '../clock.js'
import { toPem } from '../tls/certificate-signatures.js'
import type { CredentialFiles, Credentials } from '../tls/credential-files.js'
import { type CertificatesCheck, chainCheckOf } from '../tls/handshake.js'
import { decryptorOf } from '../tls/record-decryptor.js'
import { tlsOptionsOf } from '../tls/tls-options.js'
import type { PortConnection } from './connection.js'
import type { InputLane } from './input-queue.js'
import { streamUnder } from './internals.js'
import { TlsInput } from './tls-input.js'
import { WaitingHandshakes } from './waiting-handshakes.js'

/** From the first byte of a client to the end of the handshake. */
const HANDSHAKE_MS = 10_000
/** Each takes some 200 KB outside of the heap. Further ones wait. */
const HANDSHAKES_MAX = 256
/** While others wait, clients that are silent for this long, up to twice as long, make room for them. */
const SILENT_MS = 1_000

export interface HandshakesOptions {
  /** Of this node. */
  readonly files: CredentialFiles
  /** What clients speak after the handshake (ALPN). */
  readonly protocol: string
  /** Whether clients can connect without a certificate. */
  readonly isCertificateOptional: boolean
  readonly clock: Pick<Clock, 'after'>
}

export interface HandshakeHandlers {
  /** Runs `action` in a turn of this connection. It takes 1 ms, or up to 10 ms for a long chain. Part of that follows later in the turn. */
  readonly schedule: (connection: PortConnection, action: () => void) => void
  /** Called in the first such action: if the hello is complete, TLS answers it later in this turn, which takes up to 10 ms. */
  readonly onHello: () => void
  /** The client has proven that it has a certificate of a trusted authority, or has none, if that is allowed. */
  readonly onSecure: (
    connection: PortConnection,
    socket: TLSSocket,
    certificate: X509Certificate | undefined,
  ) => void
  /** After the handshake: schedules the decryption of data that had to wait. */
  readonly scheduleHeld: (connection: PortConnection, lane: InputLane, decrypt: () => void) => void
  /** The connection is closed. */
  readonly onFailed: (reason: string) => void
}

/** The TLS handshakes of a port. The client shows a certificate, too, unless that is optional. */
export class Handshakes {
  readonly #files: CredentialFiles
  readonly #clock: Pick<Clock, 'after'>
  readonly #handlers: HandshakeHandlers
  readonly #server: Server
  #used: Credentials
  readonly #inProgress = new Set<TlsInput>()
  readonly #waiting = new WaitingHandshakes()
  /** Runs while others wait. */
  #nextCheck: Timer | undefined
  /** Those of `inProgress` whose client was awaited at the last check. */
  #silent: readonly TlsInput[] = []

  constructor(
    { files, isCertificateOptional, protocol, clock }: HandshakesOptions,
    handlers: HandshakeHandlers,
  ) {
    this.#files = files
    this.#clock = clock
    this.#handlers = handlers
    this.#used = files.current()
    // It never listens: connections are passed to it.
    this.#server = createServer({
      ...tlsOptionsOf(this.#used),
      requestCert: true,
      rejectUnauthorized: !isCertificateOptional,
      ALPNProtocols: [protocol],
      handshakeTimeout: HANDSHAKE_MS,
    })
    this.#server.on('secureConnection', (socket) => this.#secure(socket))
    this.#server.on('keylog', passSecret)
    this.#server.on('tlsClientError', (error, socket) => {
      socket.destroy()
      handlers.onFailed(`TLS: ${reasonOf(error)}`)
    })
  }

  /** The handshake begins when the client sends something. */
  expect(connection: PortConnection, socket: Socket): void {
    const input = new TlsInput(connection, socket, {
      schedule: (action) => this.#handlers.schedule(connection, action),
      onBegun: () => this.#enter(input),
      scheduleHeld: (lane, decrypt) => this.#handlers.scheduleHeld(connection, lane, decrypt),
      checkChain: this.#checkChain,
      onRefused: this.#handlers.onFailed,
    })
    connection.tlsInput = input
    input.once('close', () => this.#end(input))
  }

  readonly #checkChain: CertificatesCheck = (chain) => chainCheckOf(this.#used.authorities)(chain)

  #enter(input: TlsInput): void {
    if (this.#inProgress.size < HANDSHAKES_MAX) return this.#begin(input)
    this.#waiting.add(input)
    this.#nextCheck ??= this.#clock.after(SILENT_MS, () => this.#endSilent())
  }

  /** The next one that waits takes its place. */
  #end(input: TlsInput): void {
    if (!this.#inProgress.delete(input)) return this.#waiting.delete(input)
    const begun = this.#waiting.take()
    if (begun === undefined) return
    // What it has sent is still to be handled.
    begun.awaitsClient = false
    this.#inProgress.add(begun)
    this.#handlers.schedule(begun.connection, () => {
      this.#begin(begun)
      begun.awaitsClient = true
    })
  }

  #endSilent(): void {
    for (const input of this.#silent)
      this.#handlers.schedule(input.connection, () => this.#endIfSilent(input))
    this.#silent = [...this.#inProgress].filter(({ awaitsClient }) => awaitsClient)
    this.#nextCheck = undefined
    if (this.#waiting.isEmpty) this.#silent = []
    else this.#nextCheck = this.#clock.after(SILENT_MS, () => this.#endSilent())
  }

  #endIfSilent(input: TlsInput): void {
    if (!this.#inProgress.has(input) || !input.awaitsClient) return
    input.destroy()
    this.#handlers.onFailed('TLS: silent during the handshake, while others wait')
  }

  #begin(input: TlsInput): void {
    if (input.destroyed) return
    this.#inProgress.add(input)
    const credentials = this.#files.current()
    if (credentials !== this.#used) this.#server.setSecureContext(tlsOptionsOf(credentials))
    this.#used = credentials
    this.#server.emit('connection', input)
    this.#handlers.onHello()
  }

  #secure(socket: TLSSocket): void {
    const input = streamUnder(socket) as TlsInput
    // After an invalid record, TLS would keep all that follows.
    socket.on('error', () => input.destroy())
    // After `close_notify`, it would read and discard all that follows, and the connection would never count as silent. HTTP/2 holds
    // this event back while a write waits; its pings end such a connection.
    socket.once('end', () => input.once('data', () => input.destroy()))
    this.#end(input)
    if (input.connection.isGone) return void socket.destroy()
    const certificate = clientCertificateOf(socket)
    if (!socket.authorized && certificate !== undefined) {
      this.#handlers.onFailed(`TLS: ${socket.authorizationError}`)
      return void socket.destroy()
    }
    input.open()
    this.#handlers.onSecure(input.connection, socket, certificate)
  }
}

/**
 * Without the rest of its chain. `getPeerX509Certificate` copies all of that, which lengthens the pause of the next full garbage collection, and
 * Node.js 20 never frees some of the copies.
 */
function clientCertificateOf(socket: TLSSocket): X509Certificate | undefined {
  const der: Buffer | undefined = socket.getPeerCertificate()?.raw
  // Given DER, Node.js would prefer any PEM that it finds within it.
  return der && new X509Certificate(toPem(der))
}

function passSecret(line: Buffer, socket: TLSSocket): void {
  const decryptor = decryptorOf('CLIENT', line, socket)
  if (decryptor !== undefined) (streamUnder(socket) as TlsInput).records.onSecret(decryptor)
}

/** OpenSSL adds its own file names and numbers. */
function reasonOf(error: NodeJS.ErrnoException & { readonly reason?: string }): string {
  return error.reason ?? error.code ?? error.message
}
