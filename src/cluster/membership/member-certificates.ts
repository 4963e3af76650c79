import type { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { connect } from 'node:net'
import { connect as connectTls } from 'node:tls'
import type { NodeConfig } from '../../platform/config/config.js'
import { connectTo } from '../../platform/dns/socket-target.js'
import { numberOf } from '../../platform/member-id.js'
import { clientAddressForNodes, parseAddress } from '../../platform/net/address.js'
import { certificateIn, keySelectorOf, ownerOf } from '../../platform/tls/certificate-names.js'
import type { CredentialFiles } from '../../platform/tls/credential-files.js'
import { tlsOptionsOf } from '../../platform/tls/tls-options.js'
import { PEER_PROTOCOL, SERVER_NAME } from '../transport/index.js'
import type { ClusterMember } from './directory.js'

const PROBE_MS = 1_000

/**
 * Finds out which certificates the members use now. Open connections can't tell, because they outlive the
 * renewal of a certificate.
 */
export class MemberCertificates {
  readonly #config: Pick<NodeConfig, 'id' | 'nodes'>
  readonly #peer: CredentialFiles | undefined
  readonly #client: CredentialFiles | undefined

  constructor(config: Pick<NodeConfig, 'id' | 'nodes'>, peer?: CredentialFiles, client?: CredentialFiles) {
    this.#config = config
    this.#peer = peer
    this.#client = client
  }

  /**
   * Returns the revocation selectors that would shut the member out: its `peer` key, and the key and name of
   * its `client` certificate, which it needs to rejoin.
   */
  async selectorsInUse(member: ClusterMember): Promise<string[]> {
    const number = numberOf(member.id)
    const listen = this.#config.nodes.find(({ id }) => id === number)?.listen
    const shown = (files: CredentialFiles | undefined, address: string, protocol: string) =>
      number === this.#config.id
        ? files?.current().chain.certificates[0]
        : files && certificateAt(address, files, protocol)
    const [peer, client] = await Promise.all([
      shown(this.#peer, member.peer, PEER_PROTOCOL),
      shown(this.#client, clientAddressForNodes({ ...member, listen }), 'h2'),
    ])
    const keys = [peer, client].filter((each) => each !== undefined).map(keySelectorOf)
    return client === undefined ? keys : [...keys, `name:${ownerOf(client).name}`]
  }
}

/** Resolves with the server's certificate, or with undefined if no trusted one arrives in time. */
async function certificateAt(
  address: string,
  files: CredentialFiles,
  protocol: string,
): Promise<X509Certificate | undefined> {
  if (parseAddress(address) === undefined) return undefined
  const socket = connectTls({
    ...tlsOptionsOf(files.current()),
    socket: connectTo(address, connect),
    servername: SERVER_NAME,
    ALPNProtocols: [protocol],
    rejectUnauthorized: true,
    // No data is sent on this connection, so any server name will do.
    checkServerIdentity: () => undefined,
  }).on('error', () => undefined)
  try {
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(PROBE_MS) })
    return certificateIn(socket.getPeerCertificate().raw)
  } catch {
    return undefined
  } finally {
    socket.destroy()
  }
}
