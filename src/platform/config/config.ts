import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import * as z from 'zod'
import { messageOf } from '../error-message.js'
import { InputError } from '../input/input-error.js'
import { expandPath } from '../input/paths.js'
import { decodeText } from '../input/text.js'
import { ConfigError, type ConfigProblem } from './config-error.js'
import {
  type AuditConfig,
  type Clients,
  type ConfiguredNode,
  clusterSchema,
  type JwtConfig,
  type Storage,
  sizeProblem,
  type Timing,
  timingOf,
} from './config-schema.js'
import { convertValues } from './config-values.js'
import { type KeyPath, keyText, type LocatedYaml, parseYaml } from './located-yaml.js'

export { type ConfiguredNode, DEFAULT_CLIENTS, DEFAULT_STORAGE, DEFAULT_TIMING } from './config-schema.js'

/** The configuration of one node. cluster-configs/three.yaml explains every key. */
export interface NodeConfig {
  readonly id: number
  readonly clusterId: string
  /**
   * If true, a new cluster that this node founds takes its first token from the clock instead of starting
   * at 1.
   */
  readonly tokensFromClock?: boolean
  /** The host:port at which clients reach this node. */
  readonly client: string
  /** The host:port at which peers reach this node. */
  readonly peer: string
  /** The addresses to bind, if they differ from the advertised ones. */
  readonly listen?: ConfiguredNode['listen']
  /** The host:port of the HTTP port for operators, if there is one. */
  readonly admin?: string | undefined
  /** The host:port at which Redis clients reach this node, if it serves them. */
  readonly redis?: string | undefined
  /** The absolute path of the data directory. */
  readonly data: string
  /** The absolute path of the certificate directory, or undefined without TLS. */
  readonly tls?: string | undefined
  readonly leaderPriority?: number | undefined
  /** All nodes in the file, including this one. They are the first voters of a new cluster. */
  readonly nodes: readonly ConfiguredNode[]
  /**
   * If true, a node with an empty log waits to join a cluster, unless `lockkeeper init` has run. It is false
   * for `lockkeeper dev`.
   */
  readonly joins: boolean
  readonly timing: Timing
  readonly storage: Storage
  readonly clients: Clients
  /** Undefined if JSON web tokens are not accepted. Its paths are absolute. */
  readonly jwt?: JwtConfig | undefined
  /** Undefined without an audit log. `directory` is this node's own subdirectory, as an absolute path. */
  readonly audit?: AuditConfig | undefined
  readonly metricsPrefixes: readonly string[]
}

/**
 * Reads the configuration of node `id`. Relative paths are resolved against the working directory. Throws a
 * `ConfigError` that lists all problems.
 */
export function loadNodeConfig(file: string, id: number): NodeConfig {
  return nodeConfigOf(file, loadCluster(file), id)
}

/**
 * Like `loadNodeConfig`, but also requires 1, 3, 5 or 7 nodes, because they become the voters of a new
 * cluster.
 */
export function loadFounderConfig(file: string, id: number): NodeConfig {
  const loaded = loadCluster(file)
  const config = nodeConfigOf(file, loaded, id)
  const text = sizeProblem(config.nodes.length)
  if (text !== undefined)
    throw new ConfigError(file, [{ line: loaded.yaml.lineOf(['nodes']), key: 'nodes', text }])
  return config
}

function nodeConfigOf(file: string, loaded: ClusterFile, id: number): NodeConfig {
  const { cluster, nodes, timing, storage, clients, auth, audit, metrics } = withPaths(file, loaded, id)
  const node = nodeOf(file, nodes, id)
  const jwt = auth.jwt === undefined ? {} : { jwt: auth.jwt }
  return {
    ...node,
    ...jwt,
    ...auditOf(audit, id),
    clusterId: cluster.id,
    tokensFromClock: cluster.tokensFromClock,
    nodes,
    joins: true,
    timing: timingOf(timing),
    storage,
    clients,
    metricsPrefixes: metrics.prefixes,
  }
}

/** Gives each node its own audit subdirectory, because nodes on one machine share the configuration file. */
function auditOf(
  { directory, ...audit }: z.infer<typeof clusterSchema>['audit'],
  id: number,
): Pick<NodeConfig, 'audit'> {
  return directory === undefined ? {} : { audit: { ...audit, directory: resolve(directory, `${id}`) } }
}

export function listenAddresses({ peer, client, listen }: Pick<NodeConfig, 'peer' | 'client' | 'listen'>): {
  readonly peer: string
  readonly client: string
} {
  return { peer: listen?.peer ?? peer, client: listen?.client ?? client }
}

/** A parsed configuration file, with defaults filled in. */
export type ClusterFile = z.infer<typeof clusterSchema> & { readonly yaml: LocatedYaml }

/**
 * Reads a configuration file, and leaves its paths as they are written. Throws a `ConfigError` that lists all
 * problems.
 */
export function loadCluster(file: string): ClusterFile {
  const yaml = parseYaml(file, readText(file))
  if (yaml.value === null)
    throw new ConfigError(file, [
      {
        line: undefined,
        key: '',
        text: 'is empty, or has only comments; start from cluster-configs/three.yaml',
      },
    ])
  const problems: ConfigProblem[] = []
  const schema = z.toJSONSchema(clusterSchema, { io: 'input' })
  const value = convertValues(yaml, schema, (path, text) => problems.push(problemAt(yaml, path, text)))
  const checked = clusterSchema.safeParse(value)
  if (checked.success && problems.length === 0) return { ...checked.data, yaml }
  const others = (checked.error?.issues ?? [])
    .flatMap((issue) => problemsOf(issue, yaml))
    .filter(({ key }) => !problems.some((problem) => problem.key === key))
  throw new ConfigError(file, [...problems, ...others])
}

/**
 * Expands the paths of node `id` (by default, of all nodes) and makes them absolute. Other nodes' paths are
 * left alone, because their variables may be unset on this machine. Throws a `ConfigError`.
 */
export function withPaths(file: string, loaded: ClusterFile, id?: number): ClusterFile {
  const { nodes, auth, audit, yaml } = loaded
  const problems: ConfigProblem[] = []
  const resolved = <Section extends object>(
    section: Section,
    at: KeyPath,
    ...keys: (keyof Section)[]
  ): Section => {
    const copy = { ...section }
    for (const key of keys) {
      const written = section[key]
      try {
        if (typeof written === 'string') Object.assign(copy, { [key]: resolve(expandPath(written)) })
      } catch (error) {
        if (!(error instanceof InputError)) throw error
        problems.push(problemAt(yaml, [...at, key], `is ${JSON.stringify(written)}, but ${error.message}`))
      }
    }
    return copy
  }
  const changed = {
    nodes: nodes.map((node, index) =>
      id === undefined || id === node.id ? resolved(node, ['nodes', index], 'data', 'tls') : node,
    ),
    auth:
      auth.jwt === undefined
        ? auth
        : { ...auth, jwt: resolved(auth.jwt, ['auth', 'jwt'], 'keys', 'keysUrlTokenFile') },
    audit: resolved(audit, ['audit'], 'directory'),
  }
  if (problems.length > 0) throw new ConfigError(file, problems)
  return { ...loaded, ...changed }
}

export function nodeOf(file: string, nodes: readonly ConfiguredNode[], id: number): ConfiguredNode {
  const found = nodes.find((node) => node.id === id)
  if (found !== undefined) return found
  const ids = nodes.map((node) => node.id).join(', ')
  if (nodes.length === 0)
    throw new ConfigError(file, [{ line: undefined, key: 'nodes', text: sizeProblem(0)! }])
  const text = `has no node ${id}, only ${ids}; pass one of these as --node, or add the node to the file of every node`
  throw new ConfigError(file, [{ line: undefined, key: 'nodes', text }])
}

function readText(file: string): string {
  try {
    return decodeText(readFileSync(file))
  } catch (error) {
    const reason = messageOf(error)
    const text =
      error instanceof InputError
        ? reason
        : `can't be read (${reason}); check the path and its permissions, or start from cluster-configs/three.yaml`
    throw new ConfigError(file, [{ line: undefined, key: '', text }])
  }
}

function problemsOf(issue: z.core.$ZodIssue, yaml: LocatedYaml): ConfigProblem[] {
  const paths =
    issue.code === 'unrecognized_keys' ? issue.keys.map((key) => [...issue.path, key]) : [issue.path]
  return paths.map((path) => problemAt(yaml, path, issue.message))
}

function problemAt(yaml: LocatedYaml, path: KeyPath, text: string): ConfigProblem {
  return { line: yaml.lineOf(path), key: keyText(path), text }
}
