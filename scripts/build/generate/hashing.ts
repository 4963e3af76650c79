import type { Kind } from '../../../src/protocol/schema/kinds.js'
import { areDefaults } from './defaults.js'
import { isUnion, type NamedType, type ObjectType, pathOf, type UnionType } from './model.js'

/** Functions that hash the number of an object with this base, and what the object has beyond the base. */
export function hashesOf(root: UnionType, base: string, types: readonly NamedType[]): string {
  const objects = root.objects.filter((object) => object.base === base)
  const needed = new Set(objects.flatMap(({ own }) => own.map(({ kind }) => typeNameOf(kind))))
  const parts = types.filter(({ name }) => needed.has(name))
  return [
    hashUnion({ ...root, objects }, 'export ', 'default: return hash\n'),
    ...parts.map((type) => (isUnion(type) ? hashUnion(type) : hashObject(type))),
  ].join('\n\n')
}

function hashUnion({ name, property, objects }: UnionType, prefix = '', others = ''): string {
  const cases = objects.map(({ tag, own, name: type }) => {
    const hash = own.length === 0 ? `hashNumber(hash, ${tag!.number})` : `hash${type}(hash, value)`
    return `case '${tag!.value}': return ${hash}`
  })
  const choose = `switch (value.${property}) {\n${cases.join('\n')}\n${others}}`
  const union = `${prefix}function hash${name}(hash: number, value: ${name}): number {\n${choose}\n}`
  return [union, ...objects.filter(({ own }) => own.length > 0).map(hashObject)].join('\n\n')
}

/** Rare fields that are all defaults do not count, as they are not written: a later level may add some. */
function hashObject({ name, tag, segments, own }: ObjectType): string {
  const lines = [`let next = ${tag === undefined ? 'hash' : `hashNumber(hash, ${tag.number})`}`]
  segments.forEach((fields, k) => {
    const left = k === 0 ? [] : segments.slice(k).flat()
    if (k > 0) lines.push(`if (${areDefaults(left)}) return next`)
    for (const field of fields.filter((each) => own.includes(each)))
      lines.push(`next = ${hashOf(field.kind, pathOf(field))}`)
  })
  return `function hash${name}(hash: number, value: ${name}): number {\n${lines.join('\n')}\nreturn next\n}`
}

function hashOf(kind: Kind, value: string): string {
  switch (kind.kind) {
    case 'integer':
      return `hashNumber(next, ${value})`
    case 'text':
    case 'choice':
      return `hashText(next, ${value})`
    case 'flag':
      return `hashNumber(next, ${value} ? 1 : 0)`
    case 'list':
      if (kind.of.kind === 'text') return `hashTexts(next, ${value})`
      return `${value}.reduce(hash${typeNameOf(kind)}, hashNumber(next, ${value}.length))`
    case 'optional':
      return `${value} === undefined ? hashAbsent(next) : ${hashOf(kind.of, value)}`
    default:
      return `hash${typeNameOf(kind)}(next, ${value})`
  }
}

function typeNameOf(kind: Kind): string {
  if (kind.kind === 'optional' || kind.kind === 'list') return typeNameOf(kind.of)
  return 'name' in kind ? kind.name : ''
}
