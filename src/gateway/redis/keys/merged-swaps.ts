import { ABSENT, type SwapRequest, type SwapResponse, wasNotDone } from '../../../protocol/key-calls.js'
import type { RefusalError } from '../../../protocol/refusal.js'

const MERGED_MAX = 64
/** So that the values of a merged swap stay far below its limit. */
const VALUE_BYTES_MAX = 256

interface WaitingSwap {
  readonly request: SwapRequest
  readonly resolve: (response: SwapResponse | Promise<SwapResponse>) => void
}

/**
 * Sends the swaps of one pipeline together: those that take one key each in one swap, and those that remove one in another. That costs
 * the cluster little more than one of them. A swap performs all of its writes or none, so if it has not been applied, each is sent alone.
 */
export class MergedSwaps {
  readonly #send: (request: SwapRequest) => Promise<SwapResponse>
  /** By the name of the key. Removals are apart, because they pass rate limits and shortages. */
  readonly #waiting = { take: new Map<string, WaitingSwap>(), remove: new Map<string, WaitingSwap>() }
  #wasRefused = false

  constructor(send: (request: SwapRequest) => Promise<SwapResponse>) {
    this.#send = send
  }

  /** Settles as if the request was sent alone, except that the `revision` of the response may be that of a later write. */
  swap(request: SwapRequest): Promise<SwapResponse> {
    const kind = this.#wasRefused ? undefined : kindOf(request)
    if (kind === undefined) return this.#send(request)
    const waiting = this.#waiting[kind]
    const { name } = request.keys[0]!
    if (waiting.has(name) || waiting.size === MERGED_MAX) this.#flush(kind)
    if (this.#waiting[kind].size === 0) queueMicrotask(() => this.#flush(kind))
    return new Promise((resolve) => this.#waiting[kind].set(name, { request, resolve }))
  }

  #flush(kind: 'take' | 'remove'): void {
    const swaps = [...this.#waiting[kind].values()]
    this.#waiting[kind] = new Map()
    if (swaps.length > 1) void this.#sendTogether(swaps)
    else this.#sendEach(swaps)
  }

  /** `isCounted`: they have counted toward the rate already, in a merged swap. */
  #sendEach(swaps: readonly WaitingSwap[], isCounted = false): void {
    for (const { request, resolve } of swaps)
      resolve(this.#send(isCounted ? { ...request, requests: 0 } : request))
  }

  async #sendTogether(swaps: readonly WaitingSwap[]): Promise<void> {
    const keys = swaps.map(({ request }) => request.keys[0]!)
    const deadlineMs = Math.min(...swaps.map(({ request }) => request.deadlineMs ?? Number.POSITIVE_INFINITY))
    let response: SwapResponse
    try {
      response = await this.#send({
        keys,
        label: swaps[0]!.request.label,
        deadlineMs,
        requests: swaps.length,
      })
    } catch (error) {
      // Without a leader, each would only wait for one again.
      if (!wasNotDone(error) || (error as RefusalError).code === 'NOT_LEADER') {
        for (const { resolve } of swaps) resolve(Promise.reject(error))
        return
      }
      // A client that meets a quota or a permission does so again, and the audit log should name the key that was refused.
      this.#wasRefused = true
      return this.#sendEach(swaps, (error as RefusalError).code !== 'BUSY')
    }
    if (response.outcome === 'changed') return this.#sendEach(swaps, true)
    const { revision, keys: written } = response
    for (const [k, { resolve }] of swaps.entries())
      resolve({ outcome: 'applied', revision, keys: [written[k]!] })
  }
}

/** Undefined if it is sent alone. An extension is: it has the lane for renewals. */
function kindOf({ keys }: SwapRequest): 'take' | 'remove' | undefined {
  if (keys.length !== 1) return undefined
  const { seen, write } = keys[0]!
  if (write?.kind === 'remove') return 'remove'
  return seen === ABSENT && write !== undefined && (write.value?.length ?? 0) <= VALUE_BYTES_MAX
    ? 'take'
    : undefined
}
