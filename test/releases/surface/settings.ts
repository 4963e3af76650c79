import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { z } from 'zod'
import { clusterSchema } from '../../../src/platform/config/config-schema.js'
import { ROOT } from '../recordings.js'

/** The keys of the configuration file, and the values of the chart. */
export function settingsSurface(): string[] {
  const values = parse(readFileSync(join(ROOT, 'cluster-configs/helm/values.yaml'), 'utf8'))
  return [...linesOf(z.toJSONSchema(clusterSchema, { io: 'input' }), 'config '), ...keysOf(values, 'chart ')]
}

function linesOf(schema: z.core.JSONSchema.BaseSchema, path: string): string[] {
  const { type, items, properties = {}, required = [] } = schema
  return [
    ...(schema.enum ?? [type]).map((what) => `${path}: ${what}`),
    ...(items === undefined ? [] : linesOf(items as typeof schema, `${path}[]`)),
    ...Object.entries(properties).flatMap(([key, property]) => [
      ...(required.includes(key) ? [] : [`${path}.${key} may be left out`]),
      ...linesOf(property as typeof schema, `${path}.${key}`),
    ]),
  ]
}

/** The path of everything in a JSON value, with the type of what is there. */
export function keysOf(value: unknown, path: string): string[] {
  if (value === null) return [path]
  if (typeof value !== 'object') return [path, `${path}: ${typeof value}`]
  const step = (key: string): string => (Array.isArray(value) ? '[]' : `.${key}`)
  return [path, ...Object.entries(value).flatMap(([key, field]) => keysOf(field, path + step(key)))]
}
