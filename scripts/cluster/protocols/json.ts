import { Agent, request as post } from 'node:http'
import { text } from 'node:stream/consumers'
import type { Wire, WireCall, WireListener, WireMethod } from './contract-client.js'
import { authorizationOf, type Endpoint, socketTo } from './endpoint.js'
import { CallFailure, DEADLINE, DISCONNECTED } from './lock-client.js'

/** HTTP/1 carries one call at a time, so this has a pool in place of one connection. */
const SOCKETS_MAX = 48

/** Unary calls as JSON, on the admin port. Numbers of 64 bits come back as strings. */
export class JsonWire implements Wire {
  readonly #endpoint: Endpoint
  readonly #agent = new Agent({ keepAlive: true, maxSockets: SOCKETS_MAX })
  readonly #cancels = new Set<() => void>()
  #isClosed = false

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint
    this.#agent.createConnection = () => socketTo(endpoint)
  }

  open<Request, Response>(
    { path }: WireMethod<Request, Response>,
    request: Request,
    { onResponse, onEnd }: WireListener<Response>,
    timeoutMs: number | undefined,
  ): WireCall<Request> {
    if (this.#isClosed) throw DISCONNECTED
    const headers = {
      'content-type': 'application/json',
      'connect-timeout-ms': timeoutMs ?? 0,
      authorization: authorizationOf(this.#endpoint),
    }
    const call = post(`http://${this.#endpoint.address}${path}`, {
      method: 'POST',
      agent: this.#agent,
      headers,
    })
    const end = (failure?: CallFailure): void => {
      if (this.#cancels.delete(cancel)) onEnd(failure)
    }
    const cancel = (): void => {
      end(DISCONNECTED)
      call.destroy()
    }
    this.#cancels.add(cancel)
    call.on('error', cancel).on('response', async (response) => {
      const body = await text(response).catch(cancel)
      if (body === undefined) return
      if (response.statusCode !== 200) return end(failureOf(response.statusCode, body))
      onResponse(JSON.parse(body))
      end()
    })
    call.end(JSON.stringify(request))
    return { cancel }
  }

  close(): void {
    this.#isClosed = true
    for (const cancel of this.#cancels) cancel()
    this.#agent.destroy()
  }
}

function failureOf(status: number | undefined, body: string): CallFailure {
  if (status === 504) return DEADLINE
  return new CallFailure(/"REFUSAL_CODE_(\w+)"/.exec(body)?.[1] ?? `HTTP ${status}`, body)
}
