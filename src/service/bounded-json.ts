import type { JsonObject, JsonValue } from '@bufbuild/protobuf'
import { printParseErrorCode, visit } from 'jsonc-parser'
import { countGarbage } from '../platform/garbage-collection.js'

/** What a text in JSON may contain. */
export interface JsonLimits {
  readonly valuesMax: number
  /** Characters of a string. */
  readonly textLengthMax: number
}

/** Longer than the name of any field. V8 would compare a very long key with all earlier ones of its length. */
const KEY_LENGTH_MAX = 64

/**
 * Like `JSON.parse`, but stops at the first value beyond the limits, and makes objects without a prototype. For those of
 * `JSON.parse`, V8 creates a hidden class for each new order of keys, and pauses for more than 100 ms to collect them.
 *
 * @throws SyntaxError or RangeError
 */
export function parseBounded(json: string, { valuesMax, textLengthMax }: JsonLimits): JsonValue {
  const root: JsonValue[] = []
  const open: (JsonObject | JsonValue[])[] = [root]
  let key = ''
  let values = 0
  const add = (value: JsonValue): void => {
    if (++values > valuesMax) throw new RangeError(`too many fields; the limit in JSON is ${valuesMax}`)
    const parent = open.at(-1)!
    if (Array.isArray(parent)) parent.push(value)
    else parent[key] = value
  }
  const begin = (container: JsonObject | JsonValue[]): void => {
    add(container)
    open.push(container)
  }
  visit(
    json,
    {
      onObjectBegin: () => begin(Object.create(null)),
      onArrayBegin: () => begin([]),
      onObjectEnd: () => void open.pop(),
      onArrayEnd: () => void open.pop(),
      onObjectProperty: (name) => {
        countGarbage('key')
        key = checked('key', name, KEY_LENGTH_MAX)
        // No field has such a name. V8 would take it for an index, and allocate an array of up to that length.
        if (/^\d/.test(key)) throw new RangeError(`the key "${key}" begins with a digit`)
      },
      onLiteralValue: (value) =>
        add(typeof value === 'string' ? checked('string', value, textLengthMax) : value),
      onError: (code, offset) => {
        throw new SyntaxError(`invalid JSON at position ${offset}: ${printParseErrorCode(code)}`)
      },
    },
    { disallowComments: true },
  )
  return root[0]!
}

function checked(what: string, text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text
  throw new RangeError(`a ${what} has ${text.length} characters; the limit in JSON is ${lengthMax}`)
}
