import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { type Answer, decode, encode, RECURSION_AVAILABLE } from 'dns-packet'

const SERVFAIL = 2
const NXDOMAIN = 3

/** A DNS server at 127.0.0.1:53. */
export class DnsServer implements AsyncDisposable {
  records: Answer[] = []
  /** Queries of these types get no reply. */
  ignored: readonly string[] = []
  /** Names whose zone is out of order. */
  failing: readonly string[] = []
  readonly #socket = createSocket('udp4', (query, { port, address }) => {
    const { id, questions = [] } = decode(query)
    const { name, type } = questions[0]!
    if (this.ignored.includes(type)) return
    const named = this.records.filter((record) => record.name === name.toLowerCase())
    const answers = named.filter((record) => record.type === type)
    const code = named.length === 0 ? NXDOMAIN : 0
    const flags = RECURSION_AVAILABLE | (this.failing.includes(name.toLowerCase()) ? SERVFAIL : code)
    this.#socket.send(encode({ type: 'response', id, flags, questions, answers }), port, address)
  })

  static async start(): Promise<DnsServer> {
    const server = new DnsServer()
    await once(server.#socket.bind(53, '127.0.0.1'), 'listening')
    return server
  }

  /** Replaces the IPv4 addresses of a name. */
  set(name: string, ...ips: string[]): void {
    this.records = this.records.filter((record) => record.name !== name)
    for (const data of ips) this.records.push({ type: 'A', name, data })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await once(this.#socket.close(), 'close')
  }
}
