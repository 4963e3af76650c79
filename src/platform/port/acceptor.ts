import type { Server, Socket } from 'node:net'
import { countGarbage } from '../garbage-collection.js'
import { listenAt } from '../listen.js'
import { STEPS_PER_TURN_MAX } from '../work-queue.js'
import type { PortConnection } from './connection.js'
import type { Connections } from './connections.js'
import { Handshakes, type HandshakesOptions } from './handshakes.js'
import { limitReads, stopReadingAhead } from './internals.js'
import { joinRecords } from './join-records.js'
import { writeInSlices } from './paced-output.js'

/** Most of it follows later in the turn. */
const STEPS_PER_HANDSHAKE = 64

/** `socket`: that of the connection, or the one that decrypts it. */
type OpenHandler = (connection: PortConnection, socket: Socket) => void

/** Accepts sockets within the limits of a port, and passes them on when their TLS handshake is done. */
export class Acceptor {
  readonly #connections: Connections
  readonly #handshakes: Handshakes | undefined
  readonly #onOpen: OpenHandler
  readonly #hasLargeReads: boolean
  #listening: readonly Server[] = []

  /** `hasLargeReads`: reads are not limited by `limitReads`. For peers, whose frames are large and cheap to divide. */
  constructor(
    connections: Connections,
    tls: HandshakesOptions | undefined,
    onOpen: OpenHandler,
    { hasLargeReads = false } = {},
  ) {
    this.#hasLargeReads = hasLargeReads
    this.#connections = connections
    this.#onOpen = onOpen
    this.#handshakes =
      tls &&
      new Handshakes(tls, {
        schedule: (connection, action) =>
          connections.work.add(connection, () => {
            connections.work.spend(STEPS_PER_HANDSHAKE)
            action()
            return false
          }),
        onHello: () => connections.work.spend(STEPS_PER_TURN_MAX),
        onSecure: (connection, socket, certificate) => {
          stopReadingAhead(socket)
          writeInSlices(socket, connections.writes, connection)
          connection.identify(certificate)
          // A resumed TLS session does not check this.
          if (connection.expiresMs < Date.now()) socket.destroy()
          else onOpen(connection, socket)
          joinRecords(socket)
        },
        scheduleHeld: (connection, lane, decrypt) => connections.scheduleInput(connection, lane, decrypt),
        onFailed: (reason) => connections.countReason(reason),
      })
  }

  /** Rejects with a `ListenError`. */
  async listen(address: string, listensFor: string): Promise<void> {
    this.#listening = await listenAt(address, listensFor, (socket) => this.#accept(socket))
    // The system could not accept a connection, for example for lack of memory. The server goes on listening.
    for (const server of this.#listening)
      server.on('error', ({ message }) => this.#connections.countReason(message))
  }

  /** Open connections continue. */
  stop(): void {
    for (const server of this.#listening) server.close()
    this.#listening = []
  }

  #accept(socket: Socket): void {
    // An error is followed by 'close', which is handled.
    socket.on('error', () => undefined)
    countGarbage('connection')
    stopReadingAhead(socket)
    // Not only after the handshake: the read that ends it may also contain later records.
    if (!this.#hasLargeReads) limitReads(socket)
    const connection = this.#connections.accept(socket, this.#handshakes !== undefined)
    if (connection === undefined) socket.destroy()
    else if (this.#handshakes === undefined) this.#onOpen(connection, socket)
    else this.#handshakes.expect(connection, socket)
  }
}
