import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

/** Forwards connections to a local server, and can lose or delay a chosen message. */
export class Relay implements Disposable {
  url = ''
  accepted = 0
  lostReplies = 0
  #port = 0
  /** The statements that must pass in this order. The last one gets no reply. */
  #losesReplyTo: RegExp[] = []
  #interrupt: { left: number; readonly action: (() => Promise<unknown>) | undefined } | undefined
  readonly #sockets = new Set<Socket>()
  readonly #server = createServer({ noDelay: true })

  static async to(url: string): Promise<Relay> {
    const [relay, target] = [new Relay(), new URL(url)]
    relay.redirect(url)
    relay.#server.on('connection', (client) => relay.#forward(client)).listen(0, '127.0.0.1')
    await once(relay.#server, 'listening')
    target.port = String((relay.#server.address() as AddressInfo).port)
    relay.url = target.href
    return relay
  }

  /** New connections lead to this server, as after a change in DNS. */
  redirect(url: string): void {
    this.#port = Number(new URL(url).port)
  }

  /** The server runs the next such statements, and the connection breaks instead of delivering the reply to the last one. */
  loseReplyTo(...statements: RegExp[]): void {
    this.#losesReplyTo = statements
  }

  /** Lets so many requests and replies pass. The next one waits for `action`, or without one is lost with its connection. */
  interruptAt(step: number, action?: () => Promise<unknown>): void {
    this.#interrupt = { left: step, action }
  }

  /** Returns true if the step of `interruptAt` was reached. */
  disarm(): boolean {
    const wasReached = (this.#interrupt?.left ?? 0) < 0
    this.#interrupt = undefined
    return wasReached
  }

  [Symbol.dispose](): void {
    for (const socket of this.#sockets) socket.destroy()
    this.#server.close()
  }

  async #pass(data: Buffer | string, from: Socket, to: Socket): Promise<void> {
    if (this.#interrupt !== undefined && this.#interrupt.left-- === 0) {
      const { action } = this.#interrupt
      if (action === undefined) return void from.destroy()
      from.pause()
      await action()
      from.resume()
    }
    to.write(data)
  }

  #forward(client: Socket): void {
    const server = connect({ host: '127.0.0.1', port: this.#port, noDelay: true })
    this.accepted++
    let losesReply = false
    client.on('data', (data) => {
      if (this.#losesReplyTo[0]?.test(data.toString('latin1'))) {
        this.#losesReplyTo.shift()
        losesReply = this.#losesReplyTo.length === 0
        if (losesReply) this.lostReplies++
      }
      void this.#pass(data, client, server)
    })
    server.on('data', (data) => (losesReply ? server.destroy() : this.#pass(data, server, client)))
    for (const [one, other] of [
      [client, server],
      [server, client],
    ] as const) {
      this.#sockets.add(one)
      one.on('error', () => undefined).on('close', () => other.end())
    }
  }
}
