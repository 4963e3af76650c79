import { beyond, type Refused, refuse } from './refusals.js'

export function checkInteger(what: string, value: number, min: number, max: number): Refused | undefined {
  if (Number.isSafeInteger(value) && value >= min && value <= max) return undefined
  return refuse('INVALID', `${what} must be a whole number from ${min} to ${max}, not ${value}`)
}

/**
 * Matches control characters, lone surrogates and U+FFFD. U+FFFD replaces broken text in UTF-8, so allowing
 * it would let different broken names collide.
 */
const UNPRINTABLE = /[\p{Cc}\p{Cs}\ufffd]/u

export function checkText(
  what: string,
  text: string,
  bytesMin: number,
  bytesMax: number,
): Refused | undefined {
  if (text.length < bytesMin) return refuse('INVALID', `${what} must not be empty`)
  if (isLonger(text, bytesMax)) return tooLong(what, bytesMax, 'shorten it')
  if (text === '' || !UNPRINTABLE.test(text)) return undefined
  return refuse('INVALID', `${what} must be well-formed text without control characters`)
}

const BROKEN = /[\p{Cs}\ufffd]/u

/**
 * Unlike other text, data may contain line breaks and other control characters, because only programs read
 * it.
 */
export function checkData(what: string, data: string, bytesMax: number): Refused | undefined {
  if (isLonger(data, bytesMax)) return tooLong(what, bytesMax, 'keep a reference instead')
  return data !== '' && BROKEN.test(data) ? refuse('INVALID', `${what} must be well-formed text`) : undefined
}

/** Checks a list of distinct strings. They are compared by code units, without Unicode normalization. */
export function checkTexts(
  what: string,
  texts: readonly string[],
  min: number,
  max: number,
  bytesMin: number,
  bytesMax: number,
): Refused | undefined {
  const wrongCount = checkCount(what, texts.length, min, max)
  if (wrongCount !== undefined) return wrongCount
  for (const text of texts)
    if (checkText(what, text, bytesMin, bytesMax) !== undefined)
      return checkText(`${what}[${texts.indexOf(text)}]`, text, bytesMin, bytesMax)
  if (texts.length === 1 || areDistinct(texts)) return undefined
  return refuse('INVALID', `${what} must be distinct; name each once`)
}

/** Sorts instead of using a Set, because a Set would make V8 intern the names: see `LinearHashMap`. */
function areDistinct(texts: readonly string[]): boolean {
  return [...texts].sort().every((text, k, sorted) => k === 0 || text !== sorted[k - 1])
}

export function checkCount(what: string, count: number, min: number, max: number): Refused | undefined {
  if (count >= min && count <= max) return undefined
  const message = `${what} must have ${min} to ${max} elements, not ${count}`
  return count < min ? refuse('INVALID', message) : beyond(max, message)
}

export function checkEach<Item>(
  what: string,
  items: readonly Item[],
  min: number,
  max: number,
  check: (item: Item) => Refused | undefined,
): Refused | undefined {
  const wrongCount = checkCount(what, items.length, min, max)
  if (wrongCount !== undefined) return wrongCount
  for (const item of items) {
    const problem = check(item)
    if (problem !== undefined) return problem
  }
  return undefined
}

function tooLong(what: string, bytesMax: number, remedy: string): Refused {
  return beyond(bytesMax, `${what} can have at most ${bytesMax} bytes of UTF-8; ${remedy}`)
}

function isLonger(text: string, bytesMax: number): boolean {
  // A UTF-16 code unit takes one to three bytes in UTF-8, so most strings need no counting.
  return text.length > bytesMax || (3 * text.length > bytesMax && utf8Bytes(text) > bytesMax)
}

/** Returns the UTF-8 length of well-formed text. Each half of a surrogate pair counts as two bytes. */
export function utf8Bytes(text: string): number {
  let bytes = 0
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    if (unit < 0x80) bytes += 1
    else if (unit < 0x800 || (unit >= 0xd800 && unit < 0xe000)) bytes += 2
    else bytes += 3
  }
  return bytes
}
