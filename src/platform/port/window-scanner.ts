/** RFC 9113, sections 6.5 and 6.9. */
const WINDOW_BYTES_MAX = 2 ** 31 - 1
const SETTING_BYTES = 6
const INITIAL_WINDOW_SIZE = 4
const VALUES = 2 ** 32
/** To reset a stream with its call takes 0.2 ms. */
export const OVERFLOWING_STREAMS_MAX = 32

/**
 * Finds a `SETTINGS` frame that could make the flow-control windows of many streams overflow. HTTP/2 would reset all of them at once.
 *
 * It knows only the sum of all increments, not what was sent. So it may also suspect a client that has received 32 GiB and
 * then changes its window, or one that changes it to more than 1 GiB. That client has to connect again.
 */
export class WindowScanner {
  /** Of all streams that the connection has had. */
  #incrementBytes = 0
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
    // A window overflows only if its increments exceed this.
    const roomBytes = Math.max(0, WINDOW_BYTES_MAX - (setting % VALUES))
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
