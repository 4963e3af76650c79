import { overLimit } from '../errors.js'
import { REDIS_LIMITS } from '../limits.js'

type GlobPart = '*' | ((byte: string) => boolean)

/** Matches an escaped byte, a character class (whose closing bracket may be missing), or any other byte. */
const PART = /\\.|\[(\^?)((?:\\.|[^\]]-.|[^\]])*)\]?|./gs
const CLASS_MEMBER = /\\(.)|(.)-(.)|./gs

/** A Redis glob pattern. It is not compiled to a regular expression, which could take exponential time. */
export class Glob {
  /** The literal text that every match begins with. */
  readonly prefix: string
  readonly #parts: readonly GlobPart[]

  constructor(pattern: string) {
    const { patternBytesMax } = REDIS_LIMITS
    if (pattern.length > patternBytesMax)
      throw overLimit(`the pattern has more than ${patternBytesMax} bytes`)
    this.prefix = /^[^*?[\\]*/.exec(pattern)![0]
    this.#parts = [...pattern.matchAll(PART)].map(partOf)
  }

  matches(key: string): boolean {
    let next = 0
    let star: { readonly next: number; at: number } | undefined
    for (let at = 0; at < key.length;) {
      const part = this.#parts[next++]
      if (part === '*') star = { next, at }
      else if (part?.(key[at]!)) at++
      else if (star === undefined) return false
      else {
        next = star.next
        at = ++star.at
      }
    }
    return this.#parts.slice(next).every((part) => part === '*')
  }
}

function partOf([text, negation, members]: RegExpExecArray): GlobPart {
  if (text === '*') return '*'
  if (members === undefined) return (byte) => text === '?' || byte === text.at(-1)
  const ranges = [...members.matchAll(CLASS_MEMBER)].map(
    ([plain, escaped, from = escaped ?? plain, to = from]) => [from, to].sort(),
  )
  return (byte) => ranges.some(([from, to]) => from! <= byte && byte <= to!) === (negation === '')
}
