/**
 * What the definitions of commands, records and peer messages are made of. `npm run generate` reads them and writes the
 * types, the encoding, the decoding and the validation, field by field.
 *
 * An object is written as a tuple of its fields, in order. `common` fields are always there; `rare` ones only if one of
 * them does not have its default, which is 0, '', false, undefined, an empty list, or the first of a choice or union.
 * The same is true of what a later feature level adds: those fields come last, in `later`, by level. So a version that
 * does not know them can tell.
 */

/** What a field can be. */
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
  /** Only programs read it: it may have line ends and other control characters. */
  readonly isData: boolean
}

export interface Flag {
  readonly kind: 'flag'
}

/** Readers copy them: a view would keep all that was received with them in memory. */
export interface Bytes {
  readonly kind: 'bytes'
}

/** One of these texts. */
export interface Choice {
  readonly kind: 'choice'
  readonly values: readonly string[]
}

export interface Optional {
  readonly kind: 'optional'
  readonly of: Kind
}

/** While it is undefined, the object does not have the property. It is the only rare field of its object. */
export interface OptionalProperty {
  readonly kind: 'optionalProperty'
  readonly of: Kind
}

/** The texts of a list are distinct. */
export interface List {
  readonly kind: 'list'
  readonly of: Kind
  readonly min: number
  readonly max: number
}

/**
 * An object whose fields are in the tuple of the object that has it. It is rare, and one shared constant while all of
 * them are defaults.
 */
export interface Inline {
  readonly kind: 'inline'
  readonly of: Struct
}

export interface Struct extends Shape {
  readonly kind: 'struct'
  readonly name: string
}

/** One of several kinds of objects, which differ in their property `tag`. */
export interface Union {
  readonly kind: 'union'
  readonly name: string
  readonly doc: string
  readonly tag: string
  /** The names of its objects' types end in this, so `permits` of the modes is a `PermitsMode`. */
  readonly suffix: string
  readonly variants: Readonly<Record<string, Variant>>
}

export interface Variant extends Shape {
  /** The first element of the tuple. Never give it to another variant. */
  readonly number: number
  /** The feature level that introduced it, if that is not 1. */
  readonly since?: number
}

export interface Shape {
  readonly doc?: string
  /** Its fields are the first ones. */
  readonly base?: Struct
  readonly common?: Fields
  readonly rare?: Fields
  readonly later?: Readonly<Record<number, Fields>>
  /** Further elements of its tuple are ignored: another version may write them. */
  readonly isOpen?: boolean
}

/** By name. */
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
