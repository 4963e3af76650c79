import { resolve } from 'node:path'
import * as z from 'zod'
import { addressProblem } from '../input/addresses.js'
import { NUMBERS } from '../member-id.js'
import { isLoopback, isWildcard, parseAddress } from '../net/address.js'

/** Builds the zod error option for a value that must have the given form. */
const expect = (form: string) => ({
  error: ({ input }: { input?: unknown }) =>
    `is ${input === undefined ? 'missing' : input === null ? 'empty' : JSON.stringify(input)}; write ${form}`,
})

const section = <Shape extends z.ZodRawShape>(shape: Shape, form: string) =>
  z.strictObject(shape, {
    error: (issue) =>
      issue.code === 'unrecognized_keys'
        ? `is not a valid key here; remove it, or change it to one of: ${Object.keys(shape).join(', ')}`
        : expect(form).error(issue),
  })

const between = (min: number, max: number, form: ReturnType<typeof expect>) =>
  z.int(form).min(min, form).max(max, form)

/** A schema for an address. Its `kind` tells config-values.ts which other spellings to accept. */
const hostAndPort = (form: string) =>
  z
    .string(expect(form))
    .refine((text) => parseAddress(text) !== undefined, {
      error: ({ input }) =>
        `is ${JSON.stringify(input)}, which ${addressProblem(String(input))}; write ${form}`,
    })
    .meta({ kind: 'address' })

const address = (example: string) =>
  hostAndPort(`host:port, for example ${example}`).refine((text) => isReachable(text), {
    error: ({ input }) =>
      `is "${input}", to which other machines can't connect; write the name or address at which they reach this machine`,
  })

/** False for a wildcard address. Invalid addresses pass, because `hostAndPort` reports them. */
const isReachable = (text: string): boolean => {
  const parsed = parseAddress(text)
  return parsed === undefined || !isWildcard(parsed)
}

/**
 * True if `address` is a wildcard or loopback address, which each machine has for itself. False if the node's
 * host (`machine`) is loopback too.
 */
const isOfMachine = (address: string, machine = ''): boolean => {
  const parsed = parseAddress(address)
  return (
    parsed !== undefined &&
    (isWildcard(parsed) || isLoopback(parsed)) &&
    !isLoopback({ host: machine, port: 0 })
  )
}

const CLUSTER_ID = expect('1 to 64 letters, digits, ".", "_" or "-", for example: orders-eu')
const NODE_ID = expect('a whole number from 1 to 999 that no other node has')
const DATA = expect('a directory that only this node uses, for example /var/lib/lockkeeper/1')
const TLS = expect('the directory with the certificates of this node, or leave it out')
const PRIORITY = expect('a whole number from 0 (lead only if no other node can) to 100, or leave it out')
const TICK_MS = expect('milliseconds from 1 to 100 (10 is the default)')
const TICKS = expect('a whole number of ticks, 1 or more')
const CHECKPOINT_MIB = expect('a whole number of MiB from 1 to 16 (2 is the default)')
const RENEWALS_MAX = expect('a whole number from 100 to 3000000 (15000 is the default)')
const CONNECTIONS_MAX = expect(
  'a whole number from 16 to 16384, or 0 to follow the memory (0 is the default)',
)

const listenAddress = hostAndPort(
  'host:port of this machine, for example 0.0.0.0:7101, or leave it out',
).optional()

const listen = section(
  {
    peer: listenAddress.describe(
      'Where the node listens for other nodes, if not at `peer`: in a container, or behind NAT.',
    ),
    client: listenAddress.describe('Where the node listens for clients, if not at `client`.'),
    redis: listenAddress.describe('Where the node listens for Redis clients, if not at `redis`.'),
  },
  'any of peer, client, redis',
)

const node = section(
  {
    id: between(1, NUMBERS - 1, NODE_ID).describe(
      'The number of the node. A machine that replaces it gets a new number.',
    ),
    peer: address('10.0.0.1:7201').describe(
      'The host:port at which other nodes reach it. Keep it inside your network.',
    ),
    client: address('10.0.0.1:7101').describe('The host:port at which clients reach it.'),
    data: z
      .string(DATA)
      .min(1, DATA)
      .meta({ kind: 'path' })
      .describe('The directory that only this node uses. It is made if it is missing.'),
    admin: hostAndPort('host:port, for example 127.0.0.1:7301, or leave it out')
      .optional()
      .describe('The host:port of the web page, health, metrics and JSON over HTTP.'),
    redis: address('10.0.0.1:7401')
      .optional()
      .describe('Turns on the port for Redis lock libraries: the host:port at which they reach it.'),
    tls: z
      .string(TLS)
      .min(1, TLS)
      .meta({ kind: 'path' })
      .optional()
      .describe('The directory with its certificates. Either all nodes have one, or none.'),
    listen: listen.optional(),
    leaderPriority: between(0, 100, PRIORITY)
      .optional()
      .describe(
        'The healthy node with the highest one [becomes the leader](../operate/requirements.md#prefer-a-leader). None counts as 1.',
      ),
  },
  'id, peer, client and data of a node, and admin, redis, tls, listen and leaderPriority if it has them',
)

/** The tick counts must equal `RAFT_DEFAULTS` in raft/config.ts, which a test checks. */
export const DEFAULT_TIMING = {
  tickMs: 10,
  heartbeatTicks: 10,
  electionTicks: 60,
} as const

const timing = section(
  {
    tickMs: between(1, 100, TICK_MS)
      .meta({ kind: 'milliseconds' })
      .default(DEFAULT_TIMING.tickMs)
      .describe('The length of a tick, in milliseconds. Raise it across regions.'),
    heartbeatTicks: z
      .int(TICKS)
      .min(1, TICKS)
      .optional()
      .describe(
        'The ticks between two heartbeats of the leader. By default, they are a sixth of `electionTicks`, and from 6 to 10.',
      ),
    electionTicks: z
      .int(TICKS)
      .min(1, TICKS)
      .default(DEFAULT_TIMING.electionTicks)
      .describe(
        'An election begins after one to two times this many ticks of silence. It must exceed twice `heartbeatTicks`.',
      ),
  },
  'any of tickMs, heartbeatTicks, electionTicks, or leave it out',
)

/** This default gives about one checkpoint per second at 20,000 acquires and releases per second. */
export const DEFAULT_STORAGE = { checkpointMiB: 2 } as const

const storage = section(
  {
    checkpointMiB: between(1, 16, CHECKPOINT_MIB)
      .meta({ kind: 'mebibytes' })
      .default(DEFAULT_STORAGE.checkpointMiB)
      .describe(
        'The growth of the log between two checkpoints. Less means quicker restarts and more writing.',
      ),
  },
  'checkpointMiB, or leave it out',
)

export const DEFAULT_CLIENTS = {
  connectionsMax: 0,
  renewalsPerSecondMax: 15_000,
  mayProfile: false,
} as const

const clients = section(
  {
    connectionsMax: between(0, 16_384, CONNECTIONS_MAX)
      .refine((count) => count <= 0 || count >= 16, CONNECTIONS_MAX)
      .default(DEFAULT_CLIENTS.connectionsMax)
      .describe(
        'The connections of clients that a node accepts, at least 16. With 0, they follow its memory, and are at least 2,048.',
      ),
    renewalsPerSecondMax: between(100, 3_000_000, RENEWALS_MAX)
      .default(DEFAULT_CLIENTS.renewalsPerSecondMax)
      .describe(
        'A node opens no session or etcd lease if those of the cluster would need more. Each needs three renewals in its TTL.',
      ),
    mayProfile: z
      .boolean(expect('true or false (false is the default)'))
      .default(DEFAULT_CLIENTS.mayProfile)
      .describe(
        'Whether administrators may take CPU profiles. Each pauses the node, which can cause an election.',
      ),
  },
  'any of connectionsMax, renewalsPerSecondMax, mayProfile, or leave it out',
)

const text = (form: string) => z.string(expect(form)).min(1, expect(form))

const KEYS_URL = expect('the https URL of the keys of the issuer, which its metadata has as "jwks_uri"')

/** Requires https, except on loopback, because an attacker on the network could otherwise inject a key. */
function isKeysUrl(text: string): boolean {
  if (!URL.canParse(text)) return false
  const { protocol, hostname: host, username, password } = new URL(text)
  const isSafe = protocol === 'https:' || (protocol === 'http:' && isLoopback({ host, port: 0 }))
  return isSafe && username === '' && password === ''
}

const jwt = section(
  {
    issuer: text('the claim "iss" of the tokens, for example https://login.example.com').describe(
      'The claim `iss` of the JSON web tokens that clients may show.',
    ),
    audience: text(
      'the claim "aud" of the tokens that are meant for this cluster, for example lockkeeper',
    ).describe('Their claim `aud`, or one of its values.'),
    keys: text('the file with the public keys of the issuer, as a JWKS or in PEM')
      .meta({ kind: 'path' })
      .optional()
      .describe(
        'The file with the public keys of the issuer, as a JWKS or in PEM. It can be replaced at any time.',
      ),
    keysUrl: z
      .string(KEYS_URL)
      .refine(isKeysUrl, KEYS_URL)
      .optional()
      .describe('The https URL at which the issuer publishes its JWKS. Set this, `keys`, or both.'),
    keysUrlTokenFile: text('the file with a bearer token for keysUrl, or leave it out')
      .meta({ kind: 'path' })
      .optional()
      .describe('The file with a bearer token for that URL, which the API server of Kubernetes demands.'),
    nameClaim: text('the claim with the name of the client ("sub" is the default)')
      .default('sub')
      .describe('The claim with the name of the client, or the path to it.'),
    rolesClaim: text('the claim with its roles ("roles" is the default)')
      .default('roles')
      .describe('The claim with its roles, or the path to it, such as `realm_access.roles`.'),
  },
  'issuer, audience, and keys or keysUrl',
)

const MAX_FILE_BYTES = expect('bytes, from 65536 (67108864, 64 MiB, is the default)')
const MAX_FILES = expect('a whole number of files, 2 or more (10 is the default)')

const audit = section(
  {
    directory: text('the directory for the audit logs, for example /var/log/lockkeeper')
      .meta({ kind: 'path' })
      .optional()
      .describe(
        'Turns the audit log on. Each node writes to a directory in this one, named after its number.',
      ),
    operations: z
      .enum(['interventions', 'all'], expect('interventions (the default) or all'))
      .default('interventions')
      .describe('With `all`, it also records locks, releases and losses.'),
    maxFileBytes: z
      .int(MAX_FILE_BYTES)
      .min(64 * 1024, MAX_FILE_BYTES)
      .meta({ kind: 'bytes' })
      .default(64 * 1024 * 1024)
      .describe('The size of one file.'),
    maxFiles: z
      .int(MAX_FILES)
      .min(2, MAX_FILES)
      .default(10)
      .describe('The number of files that a node keeps.'),
  },
  'directory, and any of operations, maxFileBytes, maxFiles',
)

const PREFIXES = expect('a list of up to 20 prefixes of names, for example [orders/, payouts/]')

const metrics = section(
  {
    prefixes: z
      .array(z.string(PREFIXES).min(1, PREFIXES).max(64, PREFIXES).meta({ kind: 'prefix' }), PREFIXES)
      .max(20, PREFIXES)
      .default([])
      .describe('Names that begin with one of these have metrics of their own.'),
  },
  'prefixes, or leave it out',
)

const auth = section({ jwt: jwt.optional() }, 'jwt, or leave it out')

type File = z.infer<typeof file>
const file = section(
  {
    cluster: section(
      {
        id: z
          .string(CLUSTER_ID)
          .regex(/^[\w.-]{1,64}$/, CLUSTER_ID)
          .describe(
            'The name of the cluster: 1 to 64 letters, digits, `.`, `_` or `-`. Never change it, and never give it to a second cluster.',
          ),
        tokensFromClock: z
          .boolean(expect('true or false (true is the default)'))
          .default(true)
          .describe(
            'A new cluster takes its [first token](guarantees.md#p2-fencing) from the clock, and with `false` begins at 1. One that exists goes on counting.',
          ),
      },
      'a section with the key id',
    ),
    nodes: z.array(node, expect('a list with an entry for each node')),
    timing: timing.prefault({}),
    storage: storage.prefault({}),
    clients: clients.prefault({}),
    auth: auth.prefault({}),
    audit: audit.prefault({}),
    metrics: metrics.prefault({}),
  },
  'the sections cluster and nodes, as in cluster-configs/three.yaml',
)

type AddProblem = (path: PropertyKey[], text: string) => void

export const clusterSchema = file.superRefine((config, context) => {
  const addProblem: AddProblem = (path, message) => context.addIssue({ code: 'custom', path, message })
  checkDistinct(config, addProblem)
  checkTiming(config, addProblem)
  checkTls(config, addProblem)
  checkKeys(config, addProblem)
})

export type ConfiguredNode = Readonly<z.infer<typeof node>>
export type Timing = Readonly<Record<keyof File['timing'], number>>

/** Fills in the default `heartbeatTicks`, which is lower if the election timeout is short. */
export function timingOf({ tickMs, heartbeatTicks, electionTicks }: File['timing']): Timing {
  const usualTicks = Math.min(DEFAULT_TIMING.heartbeatTicks, Math.max(6, Math.floor(electionTicks / 6)))
  return { tickMs, heartbeatTicks: heartbeatTicks ?? usualTicks, electionTicks }
}
export type Storage = Readonly<z.infer<typeof storage>>
export type Clients = Readonly<z.infer<typeof clients>>
export type AuditConfig = Readonly<z.infer<typeof audit> & { directory: string }>
export type JwtConfig = Readonly<z.infer<typeof jwt>>

const SIZES = [1, 3, 5, 7]

/** Returns why a new cluster should not have this many nodes, or undefined if the size is fine. */
export function sizeProblem(count: number): string | undefined {
  if (SIZES.includes(count)) return undefined
  const why =
    count % 2 === 0
      ? 'an even number survives no more failures than one fewer'
      : 'more voters only slow it down'
  return `has ${count} entries (${why}); list 1 node for experiments, 3 to survive one failure, 5 for two, or 7 for three`
}

function checkDistinct({ nodes }: File, addProblem: AddProblem): void {
  const firstPlaces = new Map<string, string>()
  const checkUnique = (identity: string, index: number, key: keyof ConfiguredNode, remedy: string): void => {
    const place = `nodes[${index}].${key}`
    const first = firstPlaces.get(identity)
    if (first === undefined) firstPlaces.set(identity, place)
    else
      addProblem(
        ['nodes', index, key],
        `is ${JSON.stringify(nodes[index]![key])}, the same as ${first}; ${remedy}`,
      )
  }
  nodes.forEach(({ id, peer, client, admin, redis, data, listen }, index) => {
    checkUnique(`id ${id}`, index, 'id', 'give every node its own number')
    checkUnique(`address ${peer}`, index, 'peer', 'give each address its own port')
    checkUnique(`address ${client}`, index, 'client', 'give each address its own port')
    if (redis !== undefined) checkUnique(`address ${redis}`, index, 'redis', 'give each address its own port')
    // Admin addresses and data directories may repeat on different machines or in different containers.
    const machine = listen === undefined ? parseAddress(peer)?.host : `the container of node ${id}`
    if (admin !== undefined)
      checkUnique(
        isOfMachine(admin, machine) ? `address of ${machine} ${admin}` : `address ${admin}`,
        index,
        'admin',
        'give each address its own port',
      )
    checkUnique(
      `data ${machine} ${resolve(data)}`,
      index,
      'data',
      'give each node on this host its own directory',
    )
  })
}

/** Requires TLS on all nodes or none, because mixed nodes cannot connect. */
function checkTls({ nodes }: File, addProblem: AddProblem): void {
  const without = nodes.findIndex(({ tls }) => tls === undefined)
  if (without < 0 || nodes.every(({ tls }) => tls === undefined)) return
  addProblem(
    ['nodes', without, 'tls'],
    'is missing, and other nodes have it; give it to all nodes, or to none',
  )
}

function checkKeys({ auth: { jwt } }: File, addProblem: AddProblem): void {
  if (jwt === undefined || (jwt.keys ?? jwt.keysUrl) !== undefined) return
  addProblem(
    ['auth', 'jwt', 'keys'],
    'is missing; write the file with the public keys of the issuer, or their URL as keysUrl',
  )
}

/**
 * Rejects an election timeout so short that one late heartbeat could start an election. raft/config.ts has
 * the same rule.
 */
function checkTiming(file: File, addProblem: AddProblem): void {
  const { heartbeatTicks, electionTicks } = timingOf(file.timing)
  if (electionTicks > 2 * heartbeatTicks) return
  addProblem(
    ['timing', 'electionTicks'],
    `is ${electionTicks}, not more than twice heartbeatTicks (${heartbeatTicks}); increase it; six times heartbeatTicks is usual`,
  )
}
