/** Rare fields are not written while all of them have their defaults, and readers then fill these in. */
import type { Kind } from '../../../src/protocol/schema/kinds.js'
import { isUnion, type NamedType, type ObjectType, pathOf, type TupleField } from './model.js'

/** Shared constants for the objects and unions that are rare fields. */
export function defaultsIn(types: readonly NamedType[], objects: readonly ObjectType[]): string[] {
  const rare = new Set(
    objects.flatMap(({ segments, inlines }) => [
      ...inlines.map(({ type }) => type.name),
      ...segments.slice(1).flatMap((fields) => fields.map(({ kind }) => ('name' in kind ? kind.name : ''))),
    ]),
  )
  return types
    .filter(({ name }) => rare.has(name))
    .flatMap((type) => {
      const constant = (fields: readonly string[]): string =>
        `export const ${defaultName(type.name)}: ${type.name} = Object.freeze({ ${fields.join(', ')} })`
      if (isUnion(type)) return constant([`${type.property}: '${type.objects[0]!.tag!.value}'`])
      return [
        constant(type.own.map(({ name, kind }) => `${name}: ${defaultOf(kind)}`)),
        isDefaultObject(type),
      ]
    })
}

/** Of a constant: that of `AcquireOptions` is DEFAULT_ACQUIRE_OPTIONS. */
export function defaultName(type: string): string {
  return `DEFAULT${type.replace(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase()}`
}

export function defaultOf(kind: Kind): string {
  switch (kind.kind) {
    case 'integer':
      return '0'
    case 'text':
      return "''"
    case 'flag':
      return 'false'
    case 'choice':
      return `'${kind.values[0]}'`
    case 'list':
      return '[]'
    case 'union':
      return defaultName(kind.name)
    case 'optional':
    case 'optionalProperty':
      return 'undefined'
    default:
      throw new Error(`a ${kind.kind} has no default: make the field optional, or common`)
  }
}

/** A condition. */
export function isDefault(kind: Kind, value: string): string {
  switch (kind.kind) {
    case 'flag':
      return `!${value}`
    case 'list':
      return `${value}.length === 0`
    case 'union':
      return `${value}.${kind.tag} === '${Object.keys(kind.variants)[0]}'`
    default:
      return `${value} === ${defaultOf(kind)}`
  }
}

/** A condition. An inline object is mostly the constant, which saves looking at its fields. */
export function areDefaults(fields: readonly TupleField[]): string {
  const inlines = new Set(fields.map(({ inline }) => inline))
  const conditions = [...inlines].map((inline) => {
    const each = fields.filter((field) => field.inline === inline)
    const all = each.map((field) => isDefault(field.kind, pathOf(field))).join(' && ')
    if (inline === undefined) return all
    return `(value.${inline.property} === ${defaultName(inline.type.name)} || (${all}))`
  })
  return conditions.join(' && ')
}

/** The function that tells whether an object equals the constant, for those who make such objects. */
function isDefaultObject({ name, own }: ObjectType): string {
  const fields = own.map(({ kind, name: field }) => isDefault(kind, `value.${field}`))
  return `export function isDefault${name}(value: ${name}): boolean {\nreturn ${fields.join(' && ')}\n}`
}
