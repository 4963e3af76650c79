import { isIP } from 'node:net'
import { join, resolve } from 'node:path'
import { Option } from 'commander'
import { checkPrincipalFields } from '../../machine/commands/generated.js'
import { ADMIN_ROLE, NODE_ROLE } from '../../machine/commands/policy.js'
import type { ConfiguredNode } from '../../platform/config/config.js'
import { hostOf } from '../../platform/dns/names.js'
import { clientAddressForNodes, isWildcard, parseAddress } from '../../platform/net/address.js'
import { COMMON_NAME_MAX, nodeName } from '../../platform/tls/certificate-names.js'
import { CREDENTIAL_FILES } from '../../platform/tls/credential-files.js'
import { CliError, EXIT } from '../exit-codes.js'
import { hostName, path, repeated } from '../parsers.js'
import type { Authority, Names } from './authority.js'
import { readCertificates } from './credential-directory.js'

/** The subdirectories of `--directory` that contain the two certificate authorities. */
export const AUTHORITY_OF = { nodes: 'authority-of-nodes', clients: 'authority-of-clients' } as const
/** The name of the client that `initCertificates` creates. */
const ADMIN = 'admin'

export function directoryOption(): Option {
  return new Option(
    '--directory <directory>',
    'for the keys of the authorities, and the certificates of clients',
  )
    .default(resolve('certs'), './certs')
    .argParser((text) => resolve(path(text)))
}

export function hostOption(): Option {
  const description =
    'another name or IP address that clients connect to, as that of a load balancer; can be repeated'
  return new Option('--host <name>', description).argParser(repeated(hostName))
}

/**
 * Creates the authorities, and certificates for one client and for all nodes in a configuration file. Node
 * certificates are valid for the node's addresses and for `hosts`. Resolves with the client's directory.
 * Rejects with a `ConfigError`, or with a `CliError` if a file exists.
 */
export async function initCertificates(
  file: string,
  directory: string,
  hosts: readonly string[] = [],
): Promise<string> {
  const { loadCluster } = await import('../../platform/config/config.js')
  const { cluster, nodes } = loadCluster(file)
  const { Authority } = await import('./authority.js')
  return await withoutOverwriting(async () => {
    const authorities = {
      nodes: await Authority.create(join(directory, AUTHORITY_OF.nodes), `${cluster.id} nodes`),
      clients: await Authority.create(join(directory, AUTHORITY_OF.clients), `${cluster.id} clients`),
    }
    for (const node of nodes) await issueToNode(authorities, cluster.id, node, directory, hosts)
    return await issueToClient(authorities.clients, directory, ADMIN, [ADMIN_ROLE])
  })
}

/**
 * Issues the certificates of a new node, and resolves with their directory. Rejects as `initCertificates`
 * does, or with a `CliError` if there is no authority.
 */
export async function addNodeCertificates(
  file: string,
  id: number,
  directory: string,
  hosts: readonly string[] = [],
): Promise<string> {
  const { loadCluster, nodeOf } = await import('../../platform/config/config.js')
  const { cluster, nodes } = loadCluster(file)
  const node = nodeOf(file, nodes, id)
  const { Authority } = await import('./authority.js')
  return await withoutOverwriting(async () => {
    const authorities = {
      nodes: await Authority.open(join(directory, AUTHORITY_OF.nodes)),
      clients: await Authority.open(join(directory, AUTHORITY_OF.clients)),
    }
    return await issueToNode(authorities, cluster.id, node, directory, hosts)
  })
}

/**
 * Resolves with the new certificate's directory. Rejects with a `CliError` if the certificate exists or there
 * is no authority.
 */
export async function addClientCertificate(
  client: string,
  directory: string,
  roles: readonly string[] = [],
): Promise<string> {
  const problem = checkPrincipalFields({ name: client, roles: [...new Set(roles)] })
  if (problem !== undefined)
    throw new CliError(EXIT.usage, `nodes would refuse this certificate: ${problem.message}`)
  const { Authority } = await import('./authority.js')
  return await withoutOverwriting(async () => {
    const authority = await Authority.open(join(directory, AUTHORITY_OF.clients))
    return await issueToClient(authority, directory, client, roles)
  })
}

async function issueToNode(
  authorities: { readonly nodes: Authority; readonly clients: Authority },
  clusterId: string,
  { id, peer, client, admin, listen }: Pick<ConfiguredNode, 'id' | 'peer' | 'client' | 'admin' | 'listen'>,
  directory: string,
  hosts: readonly string[],
): Promise<string> {
  const own = join(directory, 'nodes', `${id}`)
  const name = `node ${id} of ${clusterId}`.slice(0, COMMON_NAME_MAX)
  const node = { type: 'url', value: nodeName(clusterId, id) } as const
  await authorities.nodes.issue(join(own, 'peer'), { name, names: [node], isServer: true })
  // Clients and operators know the node by address, so the certificate that they see lists its addresses.
  const addresses = [client, admin ?? client, clientAddressForNodes({ peer, client, listen })]
  const names = [node, ...hostNames(addresses, hosts)]
  await authorities.clients.issue(join(own, 'client'), { name, roles: [NODE_ROLE], names, isServer: true })
  return own
}

/**
 * Replaces the certificate and key in `own`, keeping the names and roles. Rejects with a `CliError` on
 * failure.
 */
export async function renewCertificate(own: string, directory: string): Promise<void> {
  const { Authority } = await import('./authority.js')
  await withoutOverwriting(async () => {
    const [certificate] = readCertificates(own, CREDENTIAL_FILES.cert)
    for (const name of Object.values(AUTHORITY_OF)) {
      const authority = await Authority.open(join(directory, name))
      if (authority.hasIssued(certificate!)) return await authority.reissue(own)
    }
    throw new CliError(EXIT.noInput, `the certificate in ${own} is not of an authority in ${directory}`)
  })
}

async function issueToClient(
  authority: Authority,
  directory: string,
  client: string,
  roles: readonly string[],
): Promise<string> {
  const own = join(directory, 'clients', encodeURIComponent(client))
  await authority.issue(own, { name: client, roles, names: [], isServer: false })
  return own
}

function hostNames(addresses: readonly string[], hosts: readonly string[]): Names {
  const own = addresses.filter((address) => !isWildcard(parseAddress(address)!)).map(hostOf)
  // Remove a trailing dot, because Python matches no certificate name that has one.
  const named = [...own, ...hosts].map((name) => name.replace(/(?<=.)\.$/, ''))
  const all = [...new Set([...named, 'localhost', '127.0.0.1', '::1'])]
  return all.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }))
}

export async function withoutOverwriting<T>(make: () => Promise<T>): Promise<T> {
  try {
    return await make()
  } catch (error) {
    const { code, path } = error as NodeJS.ErrnoException
    if (code === 'EEXIST')
      throw new CliError(
        EXIT.conflict,
        `${path} exists: choose another directory or name, or delete it first`,
      )
    if (code === 'ENOENT')
      throw new CliError(
        EXIT.noInput,
        `there is no ${path}: run "lockkeeper certs init" first, or check the directories`,
      )
    if (code === 'EACCES' || code === 'EPERM' || code === 'EROFS')
      throw new CliError(
        EXIT.fatal,
        `${(error as Error).message}: run this as the owner of the files, where they can be written`,
      )
    throw error
  }
}
