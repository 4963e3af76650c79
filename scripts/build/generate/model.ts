import type { Fields, Kind, Shape, Struct, Union } from '../../../src/protocol/schema/kinds.js'

/** A field in the tuple of an object. */
export interface TupleField {
  readonly name: string
  /** The object within the object that has it; undefined: the object itself. */
  readonly inline: InlineObject | undefined
  readonly kind: Exclude<Kind, { kind: 'inline' }>
  readonly doc: string
}

interface InlineObject {
  readonly property: string
  readonly type: Struct
}

export interface ObjectType {
  /** In the names of its functions. */
  readonly name: string
  /** In TypeScript. */
  readonly type: string
  readonly doc: string
  readonly base: string | undefined
  /** The property that distinguishes it from the others of its union, and the first element of its tuple. */
  readonly tag: { readonly property: string; readonly value: string; readonly number: number } | undefined
  /** What is written together or not at all. */
  readonly segments: readonly (readonly TupleField[])[]
  /** How many elements its tuple has at most, by feature level from 1; 0: that does not have it. */
  readonly sizes: readonly number[]
  /** Those that its base does not have. */
  readonly own: readonly TupleField[]
  readonly inlines: readonly InlineObject[]
  readonly isOpen: boolean
}

export interface UnionType {
  readonly name: string
  readonly doc: string
  readonly property: string
  readonly objects: readonly ObjectType[]
}

export type NamedType = ObjectType | UnionType

/** Types that are not generated with the others, by the module that exports them. */
export interface Elsewhere {
  /** Declared by hand: only their functions are generated. */
  readonly declared: TypesByModule
  /** Generated with other definitions, as are their functions. */
  readonly generated: TypesByModule
}

type TypesByModule = Readonly<Record<string, readonly string[]>>

export function isIn(modules: TypesByModule, type: string): boolean {
  return Object.values(modules).some((types) => types.includes(type))
}

/** All types that these are made of, those that others need first. */
export function typesIn(roots: readonly (Struct | Union)[], elsewhere: Elsewhere): readonly NamedType[] {
  const found = new Map<string, NamedType>()
  const visit = (kind: Kind): void => {
    if ('of' in kind) return visit(kind.of)
    if (!('name' in kind) || found.has(kind.name) || isIn(elsewhere.generated, kind.name)) return
    for (const shape of kind.kind === 'struct' ? [kind] : Object.values(kind.variants))
      for (const each of kindsIn(shape)) visit(each)
    const isDeclared = isIn(elsewhere.declared, kind.name)
    found.set(kind.name, kind.kind === 'struct' ? objectOf(kind.name, kind) : unionOf(kind, isDeclared))
  }
  for (const root of roots) visit(root)
  return [...found.values()]
}

/** Those that its base does not have, of all levels. */
export function ownFields({
  common = {},
  rare = {},
  later = {},
}: Shape): [name: string, field: Fields[string]][] {
  return [common, rare, ...Object.values(later)].flatMap((fields) => Object.entries(fields))
}

/** What an object consists of: its base, and the kinds of its fields. */
export function kindsIn(shape: Shape): readonly Kind[] {
  return [...(shape.base === undefined ? [] : [shape.base]), ...ownFields(shape).map(([, [kind]]) => kind)]
}

/** `acquire` of the commands is an `Acquire`, `permits` of the modes a `PermitsMode`. */
function unionOf({ name, doc, tag: property, variants, suffix }: Union, isDeclared: boolean): UnionType {
  const objects = Object.entries(variants).map(([value, variant]) => {
    const object = `${value.replace(/(?:^|_)[a-z]/g, (start) => start.at(-1)!.toUpperCase())}${suffix}`
    const type = isDeclared ? `Extract<${name}, { ${property}: '${value}' }>` : object
    return { ...objectOf(object, variant, { property, value, number: variant.number }, variant.since), type }
  })
  return { name, doc, property, objects }
}

function objectOf(name: string, shape: Shape, tag?: ObjectType['tag'], since = 1): ObjectType {
  const { doc = '', base, common = {}, rare = {}, isOpen = false } = shape
  const own = [tupleFieldsOf(common), tupleFieldsOf(rare)]
  const inlines = [...new Set(own.flat().flatMap(({ inline }) => inline ?? []))]
  const sizes = Array<number>(since - 1).fill(0)
  sizes.push((tag === undefined ? 0 : 1) + baseFields(shape).length + own.flat().length)
  for (const [level, elements] of laterFields(shape, inlines)) {
    while (sizes.length < level) sizes.push(sizes.at(-1)!)
    sizes[level - 1]! += elements.length
    own.push(elements)
  }
  const [first = [], ...others] = own
  if (first.some(isProperty) || (others.flat().some(isProperty) && others.flat().length > 1))
    throw new Error(`${name}: an optionalProperty must be the only field that is not common; use optional`)
  const segments = [[...baseFields(shape), ...first], ...others.filter((elements) => elements.length > 0)]
  return { name, type: name, doc, base: base?.name, tag, segments, sizes, own: own.flat(), inlines, isOpen }
}

function isProperty({ kind }: TupleField): boolean {
  return kind.kind === 'optionalProperty'
}

function baseFields({ base }: Shape): TupleField[] {
  if (base === undefined) return []
  // If some tuples had more fields of the base than others, all that follow would move.
  if (base.rare !== undefined || base.later !== undefined)
    throw new Error(`${base.name} is a base, so all its fields must be common`)
  return [...baseFields(base), ...tupleFieldsOf(base.common ?? {})]
}

/** By the level that adds them, in order: to the object, and to those within it. */
function laterFields(
  { later = {} }: Shape,
  inlines: readonly InlineObject[],
): (readonly [number, TupleField[]])[] {
  const sources = [
    { later, inline: undefined },
    ...inlines.map((inline) => ({ later: inline.type.later ?? {}, inline })),
  ]
  const levels = [...new Set(sources.flatMap((source) => Object.keys(source.later).map(Number)))]
  return levels
    .sort((a, b) => a - b)
    .map((level) => [
      level,
      sources.flatMap(({ later, inline }) => tupleFieldsIn(later[level] ?? {}, inline)),
    ])
}

function tupleFieldsOf(fields: Fields): TupleField[] {
  return Object.entries(fields).flatMap(([property, field]) => {
    const [kind] = field
    if (kind.kind !== 'inline') return tupleFieldsIn({ [property]: field }, undefined)
    return tupleFieldsIn(kind.of.common ?? {}, { property, type: kind.of })
  })
}

function tupleFieldsIn(fields: Fields, inline: InlineObject | undefined): TupleField[] {
  return Object.entries(fields).map(([name, [kind, doc = '']]) => {
    if (kind.kind === 'inline') throw new Error(`${name}: an inline object has no inline objects`)
    return { name, inline, kind, doc }
  })
}

export function isUnion(type: NamedType): type is UnionType {
  return 'objects' in type
}

/** Where the generated functions for an object find the field. */
export function pathOf({ inline, name }: TupleField): string {
  return inline === undefined ? `value.${name}` : `value.${inline.property}.${name}`
}
