import { ABSENT, type SwapRequest, type SwapResponse, wasNotDone } from '../../protocol/key-calls.js'
import type { RefusalError } from '../../protocol/refusal.js'

const MERGED_MAX = 64
/** Swaps with larger values are not merged, so that a merged swap stays far below its size limit. */
const VALUE_BYTES_MAX = 256

interface WaitingSwap {
  readonly request: SwapRequest
  readonly resolve: (response: SwapResponse | Promise<SwapResponse>) => void
}

class SwapBatch {
  readonly swaps: WaitingSwap[] = []
  readonly names = new Set<string>()
}

/**
 * Batches one client's swaps (compare-and-swap writes): single-key acquires into one swap, and removals into
 * another. A batch costs the cluster little more than one swap. It is atomic, so if it is not applied, each
 * swap is sent alone.
 */
export class MergedSwaps {
  readonly #send: (request: SwapRequest) => Promise<SwapResponse>
  readonly #later: (flush: () => void) => void
  /** Removals are batched separately, because rate limits and resource shortages do not block them. */
  readonly #waiting = { take: new SwapBatch(), remove: new SwapBatch() }
  #wasRefused = false

  /** Swaps are collected until `later` calls back. All must have the same `isTentative`. */
  constructor(send: (request: SwapRequest) => Promise<SwapResponse>, later: (flush: () => void) => void) {
    this.#send = send
    this.#later = later
  }

  /** Settles as if the request was sent alone. */
  swap(request: SwapRequest): Promise<SwapResponse> {
    const kind = this.#wasRefused ? undefined : kindOf(request)
    if (kind === undefined) return this.#send(request)
    const earlier = this.#waiting[kind]
    if (earlier.swaps.length === MERGED_MAX || request.keys.some(({ name }) => earlier.names.has(name)))
      this.#flush(kind)
    const { swaps, names } = this.#waiting[kind]
    if (swaps.length === 0) this.#later(() => this.#flush(kind))
    for (const { name } of request.keys) names.add(name)
    return new Promise((resolve) => swaps.push({ request, resolve }))
  }

  #flush(kind: 'take' | 'remove'): void {
    const { swaps } = this.#waiting[kind]
    this.#waiting[kind] = new SwapBatch()
    if (swaps.length > 1) void this.#sendTogether(swaps)
    else this.#sendEach(swaps)
  }

  /** `isCounted` is true if a merged swap has already charged these swaps to the rate limit. */
  #sendEach(swaps: readonly WaitingSwap[], isCounted = false): void {
    for (const { request, resolve } of swaps)
      resolve(this.#send(isCounted ? { ...request, requests: 0 } : request))
  }

  async #sendTogether(swaps: readonly WaitingSwap[]): Promise<void> {
    const keys = swaps.flatMap(({ request }) => request.keys)
    const deadlineMs = Math.min(...swaps.map(({ request }) => request.deadlineMs ?? Number.POSITIVE_INFINITY))
    let response: SwapResponse
    try {
      response = await this.#send({ ...swaps[0]!.request, keys, deadlineMs, requests: swaps.length })
    } catch (error) {
      // Do not retry the swaps one by one if the outcome is unknown, or if each would wait for a leader
      // again.
      if (!wasNotDone(error) || (error as RefusalError).code === 'NOT_LEADER') {
        for (const { resolve } of swaps) resolve(Promise.reject(error))
        return
      }
      // Stop merging: the client will probably be refused again, and the audit log should name the refused
      // key.
      this.#wasRefused = true
      return this.#sendEach(swaps, (error as RefusalError).code !== 'BUSY')
    }
    if (response.outcome === 'changed') return this.#sendEach(swaps, true)
    let at = 0
    for (const { request, resolve } of swaps) {
      const written = response.keys.slice(at, at + request.keys.length)
      at += written.length
      resolve({ outcome: 'applied', revision: written[0]!.revision, keys: written })
    }
  }
}

/**
 * Returns the batch that a swap may join, or undefined. TTL extensions are sent alone, to keep their
 * priority. A second key must be read-only.
 */
function kindOf({ keys }: SwapRequest): 'take' | 'remove' | undefined {
  if (keys.length === 0 || keys.length > 2 || keys[1]?.write !== undefined) return undefined
  const { seen, write } = keys[0]!
  if (write?.kind === 'remove') return 'remove'
  return seen === ABSENT && write !== undefined && (write.value?.length ?? 0) <= VALUE_BYTES_MAX
    ? 'take'
    : undefined
}
