import { z } from 'zod'
import { clusterSchema } from '../../../src/platform/config/config-schema.js'
import { type Cells, count, table } from '../generate/markdown.js'

type KeySchema = z.core.JSONSchema.JSONSchema

export function configurationPage(): string {
  const schema = z.toJSONSchema(clusterSchema, { io: 'input' })
  const sections = keysOf(schema).map(
    ([name, section]) => `## ${name}\n\n${table(['key', 'value', 'default', 'meaning'], rowsOf(section))}`,
  )
  return `# Configuration

\`npm run generate\` writes this page from \`src/platform/config/config-schema.ts\`.

A node reads one YAML file when it starts: \`lockkeeper serve --config FILE --node ID\`. All nodes can have the same file, and
[three.yaml](../../cluster-configs/three.yaml) is an example. An unknown key or an invalid value stops the node with exit code 78, and
with the line and the remedy. \`lockkeeper config check FILE\` does the same checks, and prints the effective configuration.

- Only \`cluster\` and \`nodes\` are required. \`nodes\` is a list, and a new cluster has 1, 3, 5 or 7 of them.
- \`timing\` must be the same on all nodes. \`storage\` and \`clients\` may differ.
- Relative paths start at the directory in which the node is started, so use absolute ones in production.
- Values can have [variables, \`~\` and units](input.md).

${sections.join('\n\n')}
`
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
