import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

/** Forwards connections to a database server, and can lose the reply to a statement. */
export class Relay implements Disposable {
  url = ''
  #losesReplyTo: RegExp | undefined
  readonly #sockets = new Set<Socket>()
  readonly #server = createServer({ noDelay: true })

  static async to(url: string): Promise<Relay> {
    const [relay, target] = [new Relay(), new URL(url)]
    const port = Number(target.port)
    relay.#server.on('connection', (client) => relay.#forward(client, port)).listen(0, '127.0.0.1')
    await once(relay.#server, 'listening')
    target.port = String((relay.#server.address() as AddressInfo).port)
    relay.url = target.href
    return relay
  }

  /** The server runs the next such statement, and the connection breaks instead of delivering the reply. */
  loseReplyTo(statement: RegExp): void {
    this.#losesReplyTo = statement
  }

  [Symbol.dispose](): void {
    for (const socket of this.#sockets) socket.destroy()
    this.#server.close()
  }

  #forward(client: Socket, port: number): void {
    const server = connect({ host: '127.0.0.1', port, noDelay: true })
    let losesReply = false
    client.on('data', (data) => {
      losesReply ||= this.#losesReplyTo?.test(data.toString('latin1')) ?? false
      if (losesReply) this.#losesReplyTo = undefined
      server.write(data)
    })
    server.on('data', (data) => (losesReply ? server.destroy() : client.write(data)))
    for (const [one, other] of [
      [client, server],
      [server, client],
    ] as const) {
      this.#sockets.add(one)
      one.on('error', () => undefined).on('close', () => other.end())
    }
  }
}
