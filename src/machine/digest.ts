import type { CommandReply, MachineEvent } from './commands/command.js'

const HIGH_BITS = 0x1f_ffff
/**
 * The digest covers only the length and the first characters of a longer text, because thousands of waiters
 * may get the same 16 KiB result at once.
 */
const TEXT_LENGTH_MAX = 64

/**
 * A running hash of all replies and events. Two machines with different digests at the same log index have
 * diverged (fault 13). The hash has two lanes of 32 and 21 bits, mixed as in MurmurHash3. It detects
 * mistakes, not forgery.
 */
export class Digest {
  #low: number
  #high: number

  constructor(value: number) {
    this.#low = value >>> 0
    this.#high = Math.floor(value / 2 ** 32)
  }

  get value(): number {
    return this.#high * 2 ** 32 + this.#low
  }

  number(at: number): void {
    this.#mix(at)
  }

  reply(reply: CommandReply): void {
    this.#lanes(reply.kind.length)
    switch (reply.kind) {
      case 'granted':
        this.#mix(reply.token)
        for (const permitNumber of reply.permitNumbers ?? []) this.#mix(permitNumber)
        break
      case 'grantedAny':
        for (const { index, token } of reply.grants) {
          this.#lanes(index)
          this.#mix(token)
        }
        break
      case 'storedResult':
        this.#mix(reply.token)
        this.#text(reply.data)
        break
      case 'began':
        this.#mix(reply.token)
        this.#mix(reply.dueMs)
        break
      case 'reported':
        this.#text(reply.reason)
        this.#mix(reply.dueMs)
        break
      case 'runDue':
        this.#mix(reply.dueMs)
        break
      case 'done':
        this.#mix(reply.count)
        break
      case 'queued':
      case 'askAgain':
        this.#mix(reply.claim)
        break
      case 'opened':
        this.#mix(reply.session)
        break
      case 'renewedEach':
        for (const ttlMs of reply.ttlsMs) this.#lanes(ttlMs)
        break
      case 'swapped':
        this.#mix(reply.revision)
        for (const token of reply.tokens) this.#mix(token)
        break
      case 'refused':
        this.#text(reply.code)
        break
      default:
        this.#text(reply.kind)
    }
  }

  event(event: MachineEvent): void {
    if (event.kind === 'decided') {
      this.#mix(event.claim)
      this.reply(event.outcome)
    } else if (event.kind === 'noticed') {
      this.#mix(event.session)
      this.#mix(event.notice.token)
      this.#text(event.notice.kind)
    } else {
      this.#mix(event.session)
      this.#text(event.reason)
    }
  }

  #text(text: string): void {
    const end = Math.min(text.length, TEXT_LENGTH_MAX)
    for (let i = 0; i < end; i++) this.#lanes(text.charCodeAt(i))
    if (end < text.length) this.#mix(text.length)
  }

  #mix(n: number): void {
    this.#lanes(n)
    this.#lanes(Math.floor(n / 2 ** 32))
  }

  #lanes(word: number): void {
    this.#low = turned(this.#low, Math.imul(word, 0xcc9e2d51))
    this.#high = turned(this.#high, Math.imul(word ^ this.#low, 0x1b873593)) & HIGH_BITS
  }
}

function turned(lane: number, word: number): number {
  const mixed = lane ^ ((word << 15) | (word >>> 17))
  return (Math.imul((mixed << 13) | (mixed >>> 19), 5) + 0xe6546b64) >>> 0
}
