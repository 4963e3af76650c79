import { readdirSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import type { z } from 'zod'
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
} from './config-schema.js'
import { keyText, type LocatedYaml, parseYaml } from './located-yaml.js'

export { type ConfiguredNode, DEFAULT_CLIENTS, DEFAULT_STORAGE, DEFAULT_TIMING } from './config-schema.js'

/** The configuration of one node. cluster-configs/three.yaml explains every key. */
export interface NodeConfig {
  readonly id: number
  readonly clusterId: string
  /** 'host:port' at which clients reach this node. */
  readonly client: string
  /** 'host:port' at which the other nodes reach it. */
  readonly peer: string
  /** 'host:port' where it listens for nodes and clients, if these are other addresses: see `listenAddresses`. */
  readonly listen?: ConfiguredNode['listen']
  /** 'host:port' where it listens for HTTP requests of operators: health and metrics. Undefined: nowhere. */
  readonly admin?: string | undefined
  /** Absolute path of its data directory. */
  readonly data: string
  /** Absolute path of the directory with its certificates; undefined: no TLS. */
  readonly tls?: string | undefined
  /** All nodes of the file, including this one: the first voters of a new cluster. */
  readonly nodes: readonly ConfiguredNode[]
  /** The node joins a running cluster, and learns the members from it. Only has an effect at the first start. */
  readonly joins: boolean
  readonly timing: Timing
  readonly storage: Storage
  readonly clients: Clients
  /** Undefined: clients have no such tokens. `keys` is an absolute path. */
  readonly jwt?: JwtConfig | undefined
  /** Undefined: the node writes no audit log. `directory` is the absolute path of its own directory. */
  readonly audit?: AuditConfig | undefined
  /** Prefixes of names that have metrics of their own. */
  readonly metricsPrefixes: readonly string[]
}

/**
 * Reads a configuration file and returns the configuration of node `id`. A relative data directory is resolved against the
 * current one. Throws a `ConfigError` that lists all problems.
 */
export function loadNodeConfig(file: string, id: number, joins = false): NodeConfig {
  const { cluster, nodes, timing, storage, clients, auth, audit, metrics, yaml } = loadCluster(file)
  const node = nodes.find((each) => each.id === id)
  // A node that joins, or has data, does not create a cluster, and its file need not list all members.
  const createsCluster = !joins && (node === undefined || isEmpty(node.data))
  const problem = createsCluster ? sizeProblem(nodes.length) : undefined
  if (problem !== undefined)
    throw new ConfigError(file, [{ line: yaml.lineOf(['nodes']), key: 'nodes', text: problem }])
  if (node === undefined) throw unknownNode(file, id, nodes)
  const tls = node.tls === undefined ? {} : { tls: resolve(node.tls) }
  const jwt = auth.jwt === undefined ? {} : { jwt: { ...auth.jwt, keys: resolve(auth.jwt.keys) } }
  const data = resolve(node.data)
  const own = { ...tls, ...jwt, ...auditOf(audit, id) }
  return {
    ...node,
    ...own,
    data,
    clusterId: cluster.id,
    nodes,
    joins,
    timing,
    storage,
    clients,
    metricsPrefixes: metrics.prefixes,
  }
}

/** Nodes on the same machine have the same file, and each needs its own directory. */
function auditOf(
  { directory, ...audit }: z.infer<typeof clusterSchema>['audit'],
  id: number,
): Pick<NodeConfig, 'audit'> {
  return directory === undefined ? {} : { audit: { ...audit, directory: resolve(directory, `${id}`) } }
}

/** Where a node listens: by default at the addresses at which others reach it. */
export function listenAddresses({ peer, client, listen }: Pick<NodeConfig, 'peer' | 'client' | 'listen'>): {
  readonly peer: string
  readonly client: string
} {
  return { peer: listen?.peer ?? peer, client: listen?.client ?? client }
}

/** Reads a configuration file. Throws a `ConfigError` that lists all problems. */
export function loadCluster(file: string): z.infer<typeof clusterSchema> & { readonly yaml: LocatedYaml } {
  const yaml = parseYaml(file, readText(file))
  const checked = clusterSchema.safeParse(yaml.value)
  if (checked.success) return { ...checked.data, yaml }
  throw new ConfigError(
    file,
    checked.error.issues.flatMap((issue) => problemsOf(issue, yaml)),
  )
}

/**
 * Whether the directory has no entries but the `lost+found` of a new file system. Also true if it does not exist or can't
 * be read: opening it reports the reason.
 */
export function isEmpty(directory: string): boolean {
  try {
    return readdirSync(directory).every((name) => name === 'lost+found')
  } catch {
    return true
  }
}

function unknownNode(file: string, id: number, nodes: readonly ConfiguredNode[]): ConfigError {
  const ids = nodes.map((node) => node.id).join(', ')
  const text = `has no node ${id}, only ${ids}; pass one of these as --node, or add the node to the file of every node`
  return new ConfigError(file, [{ line: undefined, key: 'nodes', text }])
}

function readText(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    const text = `can't be read (${reason}); check the path and its permissions, or start from cluster-configs/three.yaml`
    throw new ConfigError(file, [{ line: undefined, key: '', text }])
  }
}

function problemsOf(issue: z.core.$ZodIssue, yaml: LocatedYaml): ConfigProblem[] {
  const paths =
    issue.code === 'unrecognized_keys' ? issue.keys.map((key) => [...issue.path, key]) : [issue.path]
  return paths.map((path) => ({ line: yaml.lineOf(path), key: keyText(path), text: issue.message }))
}
