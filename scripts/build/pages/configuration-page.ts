import { z } from 'zod'
import { clusterSchema } from '../../../src/platform/config/config-schema.js'
import { type Cells, count, table } from '../generate/markdown.js'

type KeySchema = z.core.JSONSchema.JSONSchema

export function configurationPart(): string {
  const schema = z.toJSONSchema(clusterSchema, { io: 'input' })
  const sections = keysOf(schema).map(
    ([name, section]) => `## ${name}\n\n${table(['key', 'value', 'default', 'meaning'], rowsOf(section))}`,
  )
  return sections.join('\n\n')
}

/** The keys of a list are those of its items. */
function keysOf(schema: KeySchema): [string, KeySchema][] {
  return Object.entries(itemOf(schema).properties ?? {}) as [string, KeySchema][]
}

function itemOf(schema: KeySchema): KeySchema {
  return (schema.items as KeySchema | undefined) ?? schema
}

function rowsOf(section: KeySchema, prefix = ''): Cells[] {
  return keysOf(section).flatMap(([name, schema]) => {
    const key = `${prefix}${name}`
    if (schema.type === 'object') return rowsOf(schema, `${key}.`)
    if (schema.description === undefined)
      throw new Error(`the key ${key} has no description; add .describe()`)
    const required = prefix === '' ? 'required' : `required in \`${prefix.slice(0, -1)}\``
    const fallback = itemOf(section).required?.includes(name) ? required : defaultOf(schema)
    return [[`\`${key}\``, valuesOf(schema), fallback, schema.description]]
  })
}

function defaultOf(schema: KeySchema): string {
  return schema.default === undefined ? 'none' : `\`${JSON.stringify(schema.default).replaceAll('"', '')}\``
}

function valuesOf({ type, enum: choices, minimum, maximum, maxItems }: KeySchema): string {
  if (choices !== undefined) return choices.map((choice) => `\`${choice}\``).join(' or ')
  if (type === 'boolean') return '`true` or `false`'
  if (type === 'array') return `a list of up to ${maxItems}`
  if (type !== 'integer') return 'a string'
  return `${count(minimum!)} ${maximum === Number.MAX_SAFE_INTEGER ? 'or more' : `to ${count(maximum!)}`}`
}
