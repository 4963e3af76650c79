import type { Kind } from '../../../src/protocol/schema/kinds.js'
import { isUnion, kindsIn, type NamedType, type ObjectType, pathOf, type UnionType } from './model.js'

const SIZE_OF = 'sizeOf: (text: string) => number'

/** Functions that add up the sizes of all texts in a value. Each takes only the fields that have texts. */
export function textSizesOf(types: readonly NamedType[]): string {
  const objects = types.flatMap((type) => (isUnion(type) ? type.objects : [type]))
  const unions = types.filter(isUnion).filter((union) => union.objects.some(objectHasText))
  return [...unions.map(sizeOfUnion), ...objects.filter(objectHasText).map(sizeOfObject)].join('\n\n')
}

function sizeOfUnion({ name, property, objects }: UnionType): string {
  const cases = objects
    .filter(objectHasText)
    .map((object) => `case '${object.tag!.value}': return textSizeOf${object.name}(value, sizeOf)`)
  const choose = `switch (value.${property}) {\n${cases.join('\n')}\ndefault: return 0\n}`
  return `export function textSizeOf${name}(value: ${name}, ${SIZE_OF}): number {\n${choose}\n}`
}

function sizeOfObject({ name, type, segments }: ObjectType): string {
  const fields = segments.flat().filter(({ kind }) => hasText(kind))
  const keys = new Set(fields.map((field) => `'${field.inline?.property ?? field.name}'`))
  const sum = fields.map((field) => sizeOfValue(field.kind, pathOf(field))).join(' + ')
  return `export function textSizeOf${name}(value: Pick<${type}, ${[...keys].join(' | ')}>, ${SIZE_OF}): number {\nreturn ${sum}\n}`
}

function sizeOfValue(kind: Kind, value: string): string {
  if (kind.kind === 'list') return `${value}.reduce((sum, each) => sum + ${sizeOfValue(kind.of, 'each')}, 0)`
  if ('of' in kind) return `(${value} === undefined ? 0 : ${sizeOfValue(kind.of, value)})`
  return 'name' in kind ? `textSizeOf${kind.name}(${value}, sizeOf)` : `sizeOf(${value})`
}

function objectHasText({ segments }: ObjectType): boolean {
  return segments.flat().some(({ kind }) => hasText(kind))
}

function hasText(kind: Kind): boolean {
  if ('of' in kind) return hasText(kind.of)
  if (kind.kind === 'union') return Object.values(kind.variants).flatMap(kindsIn).some(hasText)
  return kind.kind === 'struct' ? kindsIn(kind).some(hasText) : kind.kind === 'text'
}
