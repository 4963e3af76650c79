import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { parseAddress } from '../../src/platform/net/address.js'
import {
  AttachRequest,
  AttachResponse,
  Refusal,
  RefusalCode,
} from '../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { END, forEachFrame, HEADER_BYTES, MESSAGE, OPEN, withPayload } from './relayed-frames.js'

/** This is an encoded `Refusal`. */
const BUSY = [0x08, RefusalCode.BUSY]

/** Relays the native protocol, and can end streams or refuse releases as an overloaded node does. */
export class BusyRelay implements Disposable {
  address = ''
  /** So many more streams are ended at their first request. */
  refusalsLeft = 0
  refusesReleases = false
  refusedReleases = 0
  readonly #server = createServer()
  #endNewest = (): void => undefined

  static async listen(target: string): Promise<BusyRelay> {
    const relay = new BusyRelay()
    relay.#server.on('connection', (client) => relay.#accept(client, connect(parseAddress(target)!)))
    await once(relay.#server.listen(0, '127.0.0.1'), 'listening')
    relay.address = `127.0.0.1:${(relay.#server.address() as AddressInfo).port}`
    return relay
  }

  endStreams(count: number): void {
    this.refusalsLeft = count
    this.#endNewest()
  }

  [Symbol.dispose](): void {
    this.#server.close()
  }

  #accept(client: Socket, node: Socket): void {
    const end = (call: Buffer): void => {
      this.refusalsLeft--
      client.write(Buffer.from([0, 0, 0, BUSY.length, END, ...call, ...BUSY]))
      node.write(Buffer.from([0, 0, 0, 0, END, ...call]))
    }
    forEachFrame(node, client, (frame) => client.write(frame))
    forEachFrame(client, node, (frame) => {
      const call = frame.subarray(5, HEADER_BYTES)
      if (frame[4] === OPEN && frame.includes('Attach')) this.#endNewest = () => end(call)
      if (frame[4] === MESSAGE && this.refusalsLeft > 0) end(call)
      else if (frame[4] === MESSAGE && this.refusesReleases) this.#refuseReleases(frame, client, node)
      else node.write(frame)
    })
  }

  #refuseReleases(frame: Buffer, client: Socket, node: Socket): void {
    const { hello, requests: all } = AttachRequest.decode(frame.subarray(HEADER_BYTES))
    const releases = all.filter(({ operation }) => operation?.$case === 'release')
    const requests = all.filter((request) => !releases.includes(request))
    if (hello !== undefined || requests.length > 0)
      node.write(withPayload(frame, AttachRequest.encode({ hello, requests }).finish()))
    if (releases.length === 0) return
    this.refusedReleases += releases.length
    const result = { $case: 'refusal', value: Refusal.decode(Buffer.from(BUSY)) } as const
    const response = AttachResponse.decode(Buffer.alloc(0))
    response.replies = releases.map(({ slot, seq }) => ({ slot, seq, result }))
    client.write(withPayload(frame, AttachResponse.encode(response).finish()))
  }
}
