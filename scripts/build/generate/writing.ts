import type { Kind } from '../../../src/protocol/schema/kinds.js'
import { typeOf } from './declarations.js'
import { areDefaults } from './defaults.js'
import { type ObjectType, pathOf, type TupleField, type UnionType } from './model.js'

/** The function that turns a value of the union into a tuple, and those of its objects that have rare fields. */
export function writeUnion({ name, property, objects }: UnionType): string {
  const hasRare = ({ segments }: ObjectType): boolean => segments.length > 1
  const cases = objects.map((object) => {
    const tuple = hasRare(object) ? `write${object.name}(value)` : tupleOf(object, object.segments.flat())
    return `case '${object.tag!.value}': return ${tuple}`
  })
  const choose = `export function write${name}(value: ${name}): unknown[] {\nswitch (value.${property}) {\n${cases.join('\n')}\n}\n}`
  return [choose, ...objects.filter(hasRare).map(writeObject)].join('\n\n')
}

/** The tuple ends before fields that are all defaults. */
export function writeObject(object: ObjectType): string {
  const { name, type, tag, segments } = object
  const returns = segments.map((_, k) => {
    const tuple = `return ${tupleOf(object, segments.slice(0, k + 1).flat())}`
    const left = segments.slice(k + 1).flat()
    return left.length === 0 ? tuple : `if (${areDefaults(left)}) ${tuple}`
  })
  return `${tag === undefined ? 'export ' : ''}function write${name}(value: ${type}): unknown[] {\n${returns.join('\n')}\n}`
}

function tupleOf({ tag }: ObjectType, fields: readonly TupleField[]): string {
  const elements = fields.map((field) => elementOf(field.kind, pathOf(field)))
  return `[${[...(tag === undefined ? [] : [tag.number]), ...elements].join(', ')}]`
}

function elementOf(kind: Kind, value: string): string {
  if (isPlain(kind)) return value
  switch (kind.kind) {
    case 'struct':
    case 'union':
      return `write${kind.name}(${value})`
    case 'list':
      return `${value}.map(write${typeOf(kind.of)})`
    case 'optionalProperty':
      return elementOf(kind.of, value)
    case 'optional':
      return isPlain(kind.of)
        ? `${value} ?? null`
        : `${value} === undefined ? null : ${elementOf(kind.of, value)}`
    default:
      throw new Error(`a ${kind.kind} can't be an element of a tuple`)
  }
}

/** Whether msgpack has it as it is. */
function isPlain(kind: Kind): boolean {
  if (kind.kind === 'list') return isPlain(kind.of)
  return ['integer', 'text', 'flag', 'bytes', 'choice'].includes(kind.kind)
}
