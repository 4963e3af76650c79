import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { parseAddress } from '../../src/platform/net/address.js'
import {
  AttachResponse,
  CallStart,
  GetNameResponse,
  GetStatusResponse,
  Refusal,
  type RefusalCode,
  type Topology,
} from '../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { END, forEachFrame, HEADER_BYTES, MESSAGE, OPEN, withPayload } from './relayed-frames.js'

export interface RelayEdits {
  /** The relay itself ends each call of these methods, with this code. */
  readonly refusals?: Readonly<Record<string, RefusalCode>>
  /** The states of names say nothing about waits, like those of a node of 0.10.0. */
  readonly dropsReasons?: boolean
  /** Changes each topology. `response` is undefined if it is in a status. */
  edit?(topology: Topology, response?: AttachResponse): void
}

/** Relays the native protocol, for replies that a real node gives only by chance. */
export class EditingRelay implements Disposable {
  address = ''
  /** The method of each call so far. */
  readonly methods: string[] = []
  readonly #server = createServer()
  readonly #edits: RelayEdits

  private constructor(edits: RelayEdits) {
    this.#edits = edits
  }

  static async listen(target: string, edits: RelayEdits = {}): Promise<EditingRelay> {
    const relay = new EditingRelay(edits)
    relay.#server.on('connection', (client) => relay.#accept(client, connect(parseAddress(target)!)))
    await once(relay.#server.listen(0, '127.0.0.1'), 'listening')
    relay.address = `127.0.0.1:${(relay.#server.address() as AddressInfo).port}`
    return relay
  }

  [Symbol.dispose](): void {
    this.#server.close()
  }

  #accept(client: Socket, node: Socket): void {
    const calls = new Map<number, string>()
    forEachFrame(node, client, (frame) => {
      if (frame[4] !== MESSAGE) return void client.write(frame)
      const payload = this.#edited(calls.get(frame.readUInt32BE(5)), frame.subarray(HEADER_BYTES))
      client.write(withPayload(frame, payload))
    })
    forEachFrame(client, node, (frame) => {
      if (frame[4] !== OPEN) return void node.write(frame)
      const { method } = CallStart.decode(frame.subarray(HEADER_BYTES))
      this.methods.push(method)
      calls.set(frame.readUInt32BE(5), method)
      const code = this.#edits.refusals?.[method]
      if (code === undefined) node.write(frame)
      else client.write(refusalOf(frame, code))
    })
  }

  #edited(method: string | undefined, payload: Buffer): Uint8Array {
    if (method === 'GetStatus') {
      const status = GetStatusResponse.decode(payload)
      this.#edits.edit?.(status.topology!)
      return GetStatusResponse.encode(status).finish()
    }
    if (method === 'GetName' && this.#edits.dropsReasons) {
      const response = GetNameResponse.decode(payload)
      response.name!.waitReason = undefined
      return GetNameResponse.encode(response).finish()
    }
    if (method !== 'Attach') return payload
    const response = AttachResponse.decode(payload)
    const topology = response.welcome?.topology ?? response.topology
    if (topology !== undefined) this.#edits.edit?.(topology, response)
    return AttachResponse.encode(response).finish()
  }
}

function refusalOf(opening: Buffer, code: RefusalCode): Buffer {
  const refusal = { ...Refusal.decode(Buffer.alloc(0)), code, message: 'the relay refuses' }
  return withPayload(opening, Refusal.encode(refusal).finish()).fill(END, 4, 5)
}
