import { connect, type Socket } from 'node:net'
import { connect as connectWithTls } from 'node:tls'
import { parseAddress } from '../../platform/net/address.js'
import type { CredentialFiles } from '../../platform/tls/credential-files.js'
import { ELECTION_GRACE_MS } from '../node-health.js'

/** `silentMsMax` is longer than an election, during which a node holds back its reply. */
const TIMES = { pingMs: 500, silentMsMax: ELECTION_GRACE_MS + 1_500 }
const PING = '*1\r\n$4\r\nPING\r\n'
const PONG = '+PONG\r\n'

type LossListener = (address: string) => void

/**
 * Pings the other nodes' Redis ports, as a Sentinel does, starting with the first subscription. Raft can't
 * detect their failures: followers don't talk to each other, and gateways are not Raft peers.
 */
export class NodeMonitor {
  readonly #unwatched: string[]
  readonly #credentials: Pick<CredentialFiles, 'current'> | undefined
  readonly #times: typeof TIMES
  readonly #listeners = new Set<LossListener>()
  #isClosed = false

  constructor(
    addresses: readonly string[],
    credentials: Pick<CredentialFiles, 'current'> | undefined,
    times: typeof TIMES = TIMES,
  ) {
    this.#unwatched = [...addresses]
    this.#credentials = credentials
    this.#times = times
  }

  /** The listener is called once each time a node stops answering. */
  subscribe(listener: LossListener): void {
    this.#listeners.add(listener)
    for (const address of this.#unwatched.splice(0)) void this.#watch(address)
  }

  unsubscribe(listener: LossListener): void {
    this.#listeners.delete(listener)
  }

  close(): void {
    this.#isClosed = true
  }

  async #watch(address: string): Promise<void> {
    let isUp = false
    while (!this.#isClosed) {
      const { hasAnswered, hasFailed } = await this.#pingUntilClosed(address)
      isUp ||= hasAnswered
      // A close after good replies is not a failure, because a full port closes idle connections. The next
      // connection decides.
      if (isUp && (hasFailed || !hasAnswered)) {
        isUp = false
        for (const listener of this.#listeners) listener(address)
      }
      await new Promise((resolve) => setTimeout(resolve, this.#times.pingMs).unref())
    }
  }

  #pingUntilClosed(address: string): Promise<{ hasAnswered: boolean; hasFailed: boolean }> {
    const outcome = { hasAnswered: false, hasFailed: false }
    const socket = this.#connect(address).unref().setEncoding('latin1')
    const fail = (): void => {
      outcome.hasFailed = true
      socket.destroy()
    }
    let reply = ''
    socket.on('data', (text: string) => {
      reply += text
      if (!PONG.startsWith(reply)) return fail()
      if (reply !== PONG) return
      reply = ''
      outcome.hasAnswered = true
      setTimeout(() => socket.write(PING), this.#times.pingMs).unref()
    })
    socket.on('error', () => socket.destroy())
    socket.setTimeout(this.#times.silentMsMax, fail).write(PING)
    return new Promise((resolve) => socket.once('close', () => resolve(outcome)))
  }

  #connect(address: string): Socket {
    const { host, port } = parseAddress(address)!
    const target = { host: host.replace(/^\[|\]$/g, ''), port }
    const ca = this.#credentials?.current().ca
    return ca === undefined ? connect(target) : connectWithTls({ ...target, ca })
  }
}
