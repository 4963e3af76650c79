import type { TlsInput } from './tls-input.js'

/** Connections whose handshake has not begun yet. The addresses of the clients take turns. */
export class WaitingHandshakes {
  /** In the order of their turns. No Set is empty. */
  readonly #byAddress = new Map<string, Set<TlsInput>>()

  get isEmpty(): boolean {
    return this.#byAddress.size === 0
  }

  add(input: TlsInput): void {
    const { address } = input.connection
    this.#byAddress.set(address, (this.#byAddress.get(address) ?? new Set<TlsInput>()).add(input))
  }

  /** To be called when its connection closes: the port then no longer counts its memory. */
  delete(input: TlsInput): void {
    const { address } = input.connection
    const inputs = this.#byAddress.get(address)
    if (inputs?.delete(input) && inputs.size === 0) this.#byAddress.delete(address)
  }

  /** Removes and returns the oldest one of the next address. */
  take(): TlsInput | undefined {
    const [next] = this.#byAddress
    if (next === undefined) return undefined
    const [address, inputs] = next
    const [oldest] = inputs
    inputs.delete(oldest!)
    this.#byAddress.delete(address)
    if (inputs.size > 0) this.#byAddress.set(address, inputs)
    return oldest
  }
}
