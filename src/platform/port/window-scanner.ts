/** RFC 9113, sections 6.5 and 6.9. */
const WINDOW_BYTES_MAX = 2 ** 31 - 1
const SETTING_BYTES = 6
const INITIAL_WINDOW_SIZE = 4
const DEFAULT_WINDOW_BYTES = 65_535
const VALUES = 2 ** 32
/** To reset a stream with its call takes 0.2 ms. */
export const OVERFLOWING_STREAMS_MAX = 32

/**
 * Finds a `SETTINGS` frame that could make the flow-control windows of many streams overflow. HTTP/2 would reset all of them at once.
 *
 * It knows only the sum of all increments, not what was sent. So it also suspects a client that raises its window after it has
 * received some 64 GiB; less if the window is very large. That client has to connect again.
 */
export class WindowScanner {
  /** Of all streams that the connection has had. */
  #incrementBytes = 0
  #windowBytes = DEFAULT_WINDOW_BYTES
  /** The bytes of the current increment or setting so far. */
  #number = 0
  #mayOverflow = false

  get mayOverflow(): boolean {
    return this.#mayOverflow
  }

  /** Takes the next byte of a stream's `WINDOW_UPDATE`. `leftBytes` follow it in its frame. */
  scanUpdate(byte: number, leftBytes: number): void {
    // The first bit is reserved.
    if (this.#completes(byte, leftBytes)) this.#incrementBytes += this.#take() % (WINDOW_BYTES_MAX + 1)
  }

  /** The same for `SETTINGS`. */
  scanSettings(byte: number, leftBytes: number): void {
    if (!this.#completes(byte, leftBytes)) return
    const setting = this.#take()
    if (Math.floor(setting / VALUES) !== INITIAL_WINDOW_SIZE) return
    const before = this.#windowBytes
    this.#windowBytes = setting % VALUES
    if (this.#windowBytes <= before) return
    // A window overflows only if its increments exceed this.
    const roomBytes = Math.max(0, WINDOW_BYTES_MAX - this.#windowBytes)
    this.#mayOverflow ||= this.#incrementBytes > OVERFLOWING_STREAMS_MAX * roomBytes
  }

  /** An increment is shorter than a setting, so it ends with its frame. */
  #completes(byte: number, leftBytes: number): boolean {
    this.#number = this.#number * 256 + byte
    return leftBytes % SETTING_BYTES === 0
  }

  #take(): number {
    const number = this.#number
    this.#number = 0
    return number
  }
}
