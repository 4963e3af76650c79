/** Checks of single fields. */
import { beyond, type Refused, refuse } from './refusals.js'

export function checkInteger(what: string, value: number, min: number, max: number): Refused | undefined {
  if (Number.isSafeInteger(value) && value >= min && value <= max) return undefined
  return refuse('INVALID', `${what} must be a whole number from ${min} to ${max}, not ${value}`)
}

/**
 * Control characters, NUL among them; surrogates without their other half; and U+FFFD, which is what UTF-8 makes of
 * them and of bytes that are no text: names that differ only in what was broken would become one.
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

/** Only programs read data, so it may have line ends and other control characters. */
export function checkData(what: string, data: string, bytesMax: number): Refused | undefined {
  if (isLonger(data, bytesMax)) return tooLong(what, bytesMax, 'keep a reference instead')
  return data !== '' && BROKEN.test(data) ? refuse('INVALID', `${what} must be well-formed text`) : undefined
}

/** Names are compared code unit by code unit: names that merely look alike are different names. */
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

/** Without a Set: see `LinearHashMap`. */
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
  // A code unit has one to three bytes.
  return text.length > bytesMax || (3 * text.length > bytesMax && utf8Bytes(text) > bytesMax)
}

/** Bytes of well-formed text in UTF-8: a surrogate pair is four, two for each half. */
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
