import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { parseAddress } from '../../src/platform/net/address.js'
import { RefusalCode } from '../../src/protocol/lockkeeper/v1/lockkeeper.js'

const [PREFACE_BYTES, HEADER_BYTES] = [16, 9]
const [OPEN, MESSAGE, END] = [1, 2, 3]
/** This is an encoded `Refusal`. */
const BUSY = [0x08, RefusalCode.BUSY]

/** Relays the native protocol, and can end streams as an overloaded node does. */
export class BusyRelay implements Disposable {
  address = ''
  /** So many more streams are ended at their first request. */
  refusalsLeft = 0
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
      else node.write(frame)
    })
  }
}

/** The preface counts as a frame. */
function forEachFrame(from: Socket, to: Socket, handle: (frame: Buffer) => void): void {
  let rest = Buffer.alloc(0)
  let isFirst = true
  from.on('error', () => undefined).on('close', () => to.destroy())
  from.on('data', (data: Buffer) => {
    rest = Buffer.concat([rest, data])
    while (rest.length >= HEADER_BYTES) {
      const size = isFirst ? PREFACE_BYTES : HEADER_BYTES + rest.readUInt32BE()
      if (rest.length < size) return
      handle(rest.subarray(0, size))
      rest = rest.subarray(size)
      isFirst = false
    }
  })
}
