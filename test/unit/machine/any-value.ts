import type { Fields, Kind, Shape, Text, Union } from '../../../src/protocol/schema/kinds.js'
import fc from '../../support/fast-check.js'

/** As readers make them. */
const PLAIN = { noNullPrototype: true }
const LONG_TEXT_BYTES = 16_384

/** Any value that the definition of a union allows. */
export function anyOf({ tag, variants }: Union): fc.Arbitrary<object> {
  return fc.oneof(...Object.entries(variants).map(([variant, shape]) => anyObject(shape, { [tag]: variant })))
}

function anyObject(shape: Shape, tag: object = {}): fc.Arbitrary<object> {
  const fields = Object.entries(fieldsOf(shape))
  const model = Object.fromEntries(fields.map(([name, [kind]]) => [name, anyKind(kind)]))
  const requiredKeys = fields.flatMap(([name, [{ kind }]]) => (kind === 'optionalProperty' ? [] : name))
  return fc.record(model, { ...PLAIN, requiredKeys }).map((object) => ({ ...tag, ...object }))
}

function fieldsOf({ base, common = {}, rare = {}, later = {} }: Shape): Fields {
  return Object.assign({}, base && fieldsOf(base), common, rare, ...Object.values(later))
}

function anyKind(kind: Kind): fc.Arbitrary<unknown> {
  switch (kind.kind) {
    case 'integer':
      // Of each length that msgpack has for numbers.
      return fc.oneof(
        ...[0, 100, 300, 100_000, 2 ** 32, kind.max].map((range) =>
          fc.integer({ min: kind.min, max: Math.min(kind.max, kind.min + range) }),
        ),
      )
    case 'text':
      return anyText(kind)
    case 'flag':
      return fc.boolean()
    case 'bytes':
      return fc.oneof(
        fc.uint8Array(),
        fc.nat(70_000).map((length) => new Uint8Array(length)),
      )
    case 'choice':
      return fc.constantFrom(...kind.values)
    case 'optionalProperty':
      return anyKind(kind.of)
    case 'optional':
      return fc.option(anyKind(kind.of), { nil: undefined })
    case 'list':
      return fc.uniqueArray(anyKind(kind.of), {
        minLength: kind.min,
        maxLength: Math.min(kind.max, kind.min + 5),
      })
    case 'inline':
    case 'struct':
      return anyObject(kind.kind === 'inline' ? kind.of : kind)
    case 'union':
      return anyOf(kind)
  }
}

/** Mostly short. Only data may have control characters. */
function anyText({ bytesMin, bytesMax, isData }: Text): fc.Arbitrary<string> {
  const unit = fc.constantFrom('a', 'b', 'z', ' ', '/', 'é', 'д', '漢', '😀', ...(isData ? ['\n', '\0'] : []))
  const unitsMax = Math.floor(Math.min(bytesMax, LONG_TEXT_BYTES) / 4)
  const short = fc.string({ unit, minLength: bytesMin, maxLength: Math.min(bytesMin + 20, unitsMax) })
  const long = fc
    .tuple(unit, fc.integer({ min: bytesMin, max: unitsMax }))
    .map(([text, count]) => text.repeat(count))
  return fc.oneof({ weight: 3, arbitrary: short }, long)
}
