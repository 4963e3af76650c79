import type { JsonObject, JsonValue } from '@bufbuild/protobuf'
import { printParseErrorCode, visit } from 'jsonc-parser'

/** What a text in JSON may contain. */
export interface JsonLimits {
  readonly valuesMax: number
  /** Characters of a string or a key. */
  readonly textLengthMax: number
}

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
  const checked = (text: string): string => {
    if (text.length <= textLengthMax) return text
    throw new RangeError(`a string has ${text.length} characters; the limit in JSON is ${textLengthMax}`)
  }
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
        key = checked(name)
      },
      onLiteralValue: (value) => add(typeof value === 'string' ? checked(value) : value),
      onError: (code, offset) => {
        throw new SyntaxError(`invalid JSON at position ${offset}: ${printParseErrorCode(code)}`)
      },
    },
    { disallowComments: true },
  )
  return root[0]!
}
