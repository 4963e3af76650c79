import type { Integer, Kind } from '../../../src/protocol/schema/kinds.js'
import { numeral } from './checking.js'
import { typeOf } from './declarations.js'
import { defaultName, defaultOf, isDefault } from './defaults.js'
import type { ObjectType, TupleField, UnionType } from './model.js'

/**
 * Limits are checked by functions of their own, which say what is wrong; or by the readers, which refuse numbers beyond
 * them; or not at all, because a checksum covers what is read.
 */
export type Limits = 'checked after reading' | 'checked by readers' | 'not checked'

/** The functions that read a union and its objects. They return undefined for a tuple that is not as it was written. */
export function readUnion({ name, objects }: UnionType, limits: Limits): string {
  const cases = objects.map((object) => `case ${object.tag!.number}: return read${object.name}(tuple)`)
  const choose = `if (!Array.isArray(tuple)) return undefined\nswitch (tuple[0]) {\n${cases.join('\n')}\ndefault: return undefined\n}`
  return [
    `export function read${name}(tuple: unknown): ${name} | undefined {\n${choose}\n}`,
    ...objects.map((object) => readObject(object, limits)),
  ].join('\n\n')
}

export function readObject(object: ObjectType, limits: Limits): string {
  const { name, type, tag, segments, isOpen } = object
  const lines = tag === undefined ? ['if (!Array.isArray(tuple)) return undefined'] : []
  let end = tag === undefined ? 0 : 1
  segments.forEach((fields, k) => {
    const isLast = k === segments.length - 1
    const elements = fields.map((_, i) => `tuple[${end + i}]`)
    end += fields.length
    fields.forEach((field, i) => {
      lines.push(`const ${field.name} = ${readElement(field.kind, elements[i]!)}`)
    })
    const problems = fields.map((field, i) => isMalformed(field.kind, field.name, elements[i]!, limits))
    if (isLast) problems.unshift(`tuple.length ${isOpen ? '<' : '!=='} ${end}`)
    if (problems.length > 0) lines.push(`if (${problems.join(' || ')}) return undefined`)
    const value = objectLiteral(object, new Set(segments.slice(0, k + 1).flat()))
    lines.push(isLast ? `return ${value}` : `if (tuple.length === ${end}) return ${value}`)
  })
  const signature =
    tag === undefined
      ? `export function read${name}(tuple: unknown)`
      : `function read${name}(tuple: readonly unknown[])`
  return `${signature}: ${type} | undefined {\n${lines.join('\n')}\n}`
}

/** Its properties always have the same order, whatever has been read, so that V8 has one hidden class for the type. */
function objectLiteral({ tag, segments, inlines }: ObjectType, read: ReadonlySet<TupleField>): string {
  const all = segments.flat()
  const propertiesOf = (fields: readonly TupleField[]): string[] =>
    fields.flatMap((field) => {
      if (read.has(field)) return propertyOf(field)
      return field.kind.kind === 'optionalProperty' ? [] : `${field.name}: ${defaultOf(field.kind)}`
    })
  const objects = inlines.map((inline) => {
    const fields = all.filter((field) => field.inline === inline)
    const constant = defaultName(inline.type.name)
    const known = fields.filter((field) => read.has(field))
    if (known.length === 0) return `${inline.property}: ${constant}`
    return `${inline.property}: ${known.map(isDefaultRead).join(' && ')} ? ${constant} : { ${propertiesOf(fields).join(', ')} }`
  })
  const own = propertiesOf(all.filter(({ inline }) => inline === undefined))
  return `{ ${[...(tag === undefined ? [] : [`${tag.property}: '${tag.value}'`]), ...own, ...objects].join(', ')} }`
}

/** Whether the element of the tuple is the value of the field. */
function isReadAsIs(kind: Kind): boolean {
  if (kind.kind === 'list') return kind.of.kind === 'text' || kind.of.kind === 'integer'
  return ['integer', 'text', 'flag', 'choice'].includes(kind.kind)
}

/** What the variable of a field is before it is checked. */
function readElement(kind: Kind, element: string): string {
  if (isReadAsIs(kind)) return element
  switch (kind.kind) {
    case 'bytes':
      return `readBytes(${element})`
    case 'list':
      return `readList(${element}, ${kind.of.kind === 'bytes' ? 'readBytes' : `read${typeOf(kind.of)}`})`
    case 'optional':
      return isReadAsIs(kind.of)
        ? element
        : `${element} === null ? undefined : ${readElement(kind.of, element)}`
    case 'optionalProperty':
      return readElement(kind.of, element)
    default:
      return `read${typeOf(kind)}(${element})`
  }
}

/** A condition under which the variable does not have what it should. */
function isMalformed(kind: Kind, name: string, element: string, limits: Limits): string {
  const areChecked = limits === 'checked by readers'
  switch (kind.kind) {
    case 'integer':
      return areChecked ? `!isInteger(${name}, ${limitsOf(kind)})` : `typeof ${name} !== 'number'`
    case 'text':
      return `typeof ${name} !== 'string'`
    case 'flag':
      return `typeof ${name} !== 'boolean'`
    case 'choice':
      return `(${kind.values.map((value) => `${name} !== '${value}'`).join(' && ')})`
    case 'list':
      if (kind.of.kind === 'text') return `!isTexts(${name})`
      if (kind.of.kind === 'integer')
        return areChecked ? `!isIntegers(${name}, ${limitsOf(kind.of)})` : `!isNumbers(${name})`
      return `${name} === undefined`
    case 'optional':
      return isReadAsIs(kind.of)
        ? `(${name} !== null && ${isMalformed(kind.of, name, element, limits)})`
        : `(${name} === undefined && ${element} !== null)`
    case 'optionalProperty':
      return isMalformed(kind.of, name, element, limits)
    default:
      return `${name} === undefined`
  }
}

function limitsOf({ min, max }: Integer): string {
  return `${numeral(min)}, ${numeral(max)}`
}

/** Its variable still has null where the object has undefined. */
function isNullable({ kind }: TupleField): boolean {
  return kind.kind === 'optional' && isReadAsIs(kind.of)
}

function isDefaultRead(field: TupleField): string {
  return isNullable(field) ? `${field.name} === null` : isDefault(field.kind, field.name)
}

function propertyOf(field: TupleField): string {
  return isNullable(field) ? `${field.name}: ${field.name} ?? undefined` : field.name
}
