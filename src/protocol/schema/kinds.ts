/**
 * The building blocks for defining commands, records and peer messages. From those definitions,
 * `npm run generate` writes the types, codecs and validation.
 *
 * An object is encoded as a tuple of its fields, in order. `common` fields are always written. `rare` fields
 * are written only if one of them differs from its default: 0, '', false, undefined, an empty list, or the
 * first option of a choice or union. Fields from later feature levels (`later`) follow the same rule and come
 * last, so an older version can tell when they are in use.
 */

export type Kind =
  Integer | Text | Flag | Bytes | Choice | Optional | OptionalProperty | List | Inline | Struct | Union

export interface Integer {
  readonly kind: 'integer'
  readonly min: number
  readonly max: number
}

export interface Text {
  readonly kind: 'text'
  readonly bytesMin: number
  readonly bytesMax: number
  /** True if the string is meant for programs, and may therefore contain control characters. */
  readonly isData: boolean
}

export interface Flag {
  readonly kind: 'flag'
}

/** A byte array. Decoders copy it, because a view would keep the whole received buffer alive. */
export interface Bytes {
  readonly kind: 'bytes'
}

export interface Choice {
  readonly kind: 'choice'
  readonly values: readonly string[]
}

export interface Optional {
  readonly kind: 'optional'
  readonly of: Kind
}

/**
 * A field whose property is omitted, rather than set to undefined, when it has no value. It must be its
 * object's only `rare` field.
 */
export interface OptionalProperty {
  readonly kind: 'optionalProperty'
  readonly of: Kind
}

/** A list. If its elements are strings, they must be distinct. */
export interface List {
  readonly kind: 'list'
  readonly of: Kind
  readonly min: number
  readonly max: number
}

/**
 * A nested object whose fields are flattened into its parent's tuple. It is a `rare` field, and decodes to a
 * shared constant if all its fields have their defaults.
 */
export interface Inline {
  readonly kind: 'inline'
  readonly of: Struct
}

export interface Struct extends Shape {
  readonly kind: 'struct'
  readonly name: string
}

/** A discriminated union. `tag` names the discriminating property. */
export interface Union {
  readonly kind: 'union'
  readonly name: string
  readonly doc: string
  readonly tag: string
  /** The suffix of the variants' type names: with 'Mode', the variant `permits` becomes `PermitsMode`. */
  readonly suffix: string
  readonly variants: Readonly<Record<string, Variant>>
}

export interface Variant extends Shape {
  /** Identifies the variant, as the first element of its tuple. Never reuse a number. */
  readonly number: number
  /** The feature level that introduced the variant; 1 by default. */
  readonly since?: number
}

export interface Shape {
  readonly doc?: string
  /** A struct whose fields come first. */
  readonly base?: Struct
  readonly common?: Fields
  readonly rare?: Fields
  readonly later?: Readonly<Record<number, Fields>>
  /** If true, extra tuple elements are ignored, so that another version can add some. */
  readonly isOpen?: boolean
}

export type Fields = Readonly<Record<string, Field>>

type Field = readonly [kind: Kind, doc?: string]

export const flag: Flag = { kind: 'flag' }
export const bytes: Bytes = { kind: 'bytes' }

export function integer(min: number, max: number): Integer {
  return { kind: 'integer', min, max }
}

export function text(bytesMax = Number.MAX_SAFE_INTEGER, bytesMin = 0): Text {
  return { kind: 'text', bytesMin, bytesMax, isData: false }
}

export function data(bytesMax: number): Text {
  return { kind: 'text', bytesMin: 0, bytesMax, isData: true }
}

export function choice(...values: readonly string[]): Choice {
  return { kind: 'choice', values }
}

export function optional(of: Kind): Optional {
  return { kind: 'optional', of }
}

export function optionalProperty(of: Kind): OptionalProperty {
  return { kind: 'optionalProperty', of }
}

export function list(of: Kind, min = 0, max = Number.MAX_SAFE_INTEGER): List {
  return { kind: 'list', of, min, max }
}

export function inline(of: Struct): Inline {
  return { kind: 'inline', of }
}

export function struct(name: string, shape: Shape): Struct {
  return { kind: 'struct', name, ...shape }
}

export function union(
  name: string,
  suffix: string,
  tag: string,
  doc: string,
  variants: Union['variants'],
): Union {
  return { kind: 'union', name, suffix, doc, tag, variants }
}
