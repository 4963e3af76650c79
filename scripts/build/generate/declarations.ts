import type { Kind } from '../../../src/protocol/schema/kinds.js'
import type { ObjectType, TupleField, UnionType } from './model.js'

/** The TypeScript type of a field. */
export function typeOf(kind: Kind): string {
  switch (kind.kind) {
    case 'integer':
      return 'number'
    case 'text':
      return 'string'
    case 'flag':
      return 'boolean'
    case 'bytes':
      return 'Uint8Array'
    case 'choice':
      return kind.values.map((value) => `'${value}'`).join(' | ')
    case 'optional':
      return `${typeOf(kind.of)} | undefined`
    case 'optionalProperty':
      return typeOf(kind.of)
    case 'list':
      return `readonly ${typeOf(kind.of)}[]`
    case 'inline':
      return kind.of.name
    case 'struct':
    case 'union':
      return kind.name
  }
}

export function declareUnion({ name, doc, objects }: UnionType): string {
  const alias = `${comment(doc)}export type ${name} = ${objects.map((object) => object.name).join(' | ')}`
  return [...objects.map(declareObject), alias].join('\n\n')
}

export function declareObject({ name, doc, base, tag, own, inlines }: ObjectType): string {
  const properties = [
    ...(tag === undefined ? [] : [`readonly ${tag.property}: '${tag.value}'`]),
    ...own.filter(({ inline }) => inline === undefined).map(declareField),
    ...inlines.map(({ property, type }) => `readonly ${property}: ${type.name}`),
  ]
  const extension = base === undefined ? '' : ` extends ${base}`
  return `${comment(doc)}export interface ${name}${extension} {\n${properties.join('\n')}\n}`
}

function declareField({ name, kind, doc }: TupleField): string {
  const mark = kind.kind === 'optionalProperty' ? '?' : ''
  return `${comment(doc)}readonly ${name}${mark}: ${typeOf(kind)}`
}

const WIDTH = 110

function comment(text: string): string {
  if (text === '') return ''
  const lines: string[] = []
  for (const word of text.split(' ')) {
    const line = lines.at(-1)
    if (line === undefined || line.length + word.length > WIDTH) lines.push(word)
    else lines[lines.length - 1] = `${line} ${word}`
  }
  return lines.length === 1 ? `/** ${text} */\n` : `/**\n * ${lines.join('\n * ')}\n */\n`
}
