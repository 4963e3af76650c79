import { stringify } from 'yaml'
import { escapePrefix } from '../input/prefixes.js'
import { escapeVariables } from '../input/variables.js'
import type { ClusterFile } from './config.js'

/**
 * Serializes a configuration, escaping variables so that it reads back unchanged. If `id` is given, the paths
 * of the other nodes are not escaped, because their variables were never expanded.
 */
export function configText(
  { yaml: _, ...config }: ClusterFile,
  format: 'yaml' | 'json',
  id?: number,
): string {
  const file = {
    ...escaped(config),
    nodes: config.nodes.map((node) =>
      id === undefined || id === node.id
        ? escaped(node)
        : { ...escaped(node), data: node.data, tls: node.tls },
    ),
    metrics: { ...config.metrics, prefixes: config.metrics.prefixes.map(escapePrefix) },
  }
  return format === 'json' ? JSON.stringify(file) : stringify(file, { lineWidth: 0 }).trimEnd()
}

function escaped<T>(section: T): T {
  return JSON.parse(JSON.stringify(section), (_, value) =>
    typeof value === 'string' ? escapeVariables(value) : value,
  )
}
