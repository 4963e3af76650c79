import { X509Certificate } from 'node:crypto'
import { fingerprintOf } from './fingerprint.js'

const URI = 'URI:'
const NODE_NAME = /^lockkeeper:\/\/([^/]+)\/node\/(\d+)$/
/** The maximum length in characters (RFC 5280, appendix A.1). */
export const COMMON_NAME_MAX = 64

/** Returns the URI that identifies a node among its certificate's subject alternative names. */
export function nodeName(clusterId: string, node: number): string {
  return `lockkeeper://${clusterId}/node/${node}`
}

export function certificateIn(der: Buffer): X509Certificate {
  // Convert to PEM first. Given raw DER, Node.js would prefer any PEM text that is embedded in it.
  const pem = `-----BEGIN CERTIFICATE-----\n${der.toString('base64')}\n-----END CERTIFICATE-----\n`
  return new X509Certificate(pem)
}

export interface CertificateOwner {
  readonly name: string
  /** The roles, without duplicates. */
  readonly roles: readonly string[]
}

/**
 * As in Kubernetes and etcd, the name is the subject's common name (CN), and the roles are its organizations
 * (O). Without a CN, the first alternative name is used.
 */
export function ownerOf(certificate: X509Certificate): CertificateOwner {
  // The legacy object has the unescaped values, unlike `certificate.subject`. A repeated attribute is an
  // array.
  const subject = certificate.toLegacyObject().subject as { CN?: string | string[]; O?: string | string[] }
  const [commonName] = [subject.CN ?? []].flat()
  return {
    name: commonName ?? /:([^,]+)/.exec(certificate.subjectAltName ?? '')?.[1] ?? '',
    roles: [...new Set([subject.O ?? []].flat())],
  }
}

/** Returns the selector that revokes a node's certificates: see `Revocation` in lockkeeper.proto. */
export function nodeSelector(number: number, clusterId?: string): string {
  return clusterId === undefined ? `node:${number}` : `node:${number}@${clusterId}`
}

/**
 * Returns the revocation selector for the certificate's public key. A holder could evade a revocation by
 * certificate fingerprint, because an ECDSA signature can be altered and stay valid.
 */
export function keySelectorOf({ publicKey }: X509Certificate): string {
  return `key:${fingerprintOf(publicKey)}`
}

/**
 * Returns the selectors that revoke this certificate. A certificate that names several nodes gets no node
 * selector, so removing one node does not revoke it.
 */
export function selectorsOf(certificate: X509Certificate, { name }: CertificateOwner): string[] {
  const nodes = nodesIn(certificate.subjectAltName)
  const ofNode =
    nodes.length === 1
      ? nodes.flatMap(({ node, clusterId }) => [nodeSelector(node), nodeSelector(node, clusterId)])
      : []
  return [keySelectorOf(certificate), `name:${name}`, ...ofNode]
}

/** Returns a problem if the certificate does not belong to this node. `names` is its `subjectAltName`. */
export function otherNodeProblem(
  names: string | undefined,
  clusterId: string,
  node: number,
): string | undefined {
  const uris = urisIn(names)
  const expected = nodeName(clusterId, node)
  if (uris.includes(expected)) return undefined
  return `its certificate is for ${uris.join(' and ') || 'no node'}, and not for ${expected}`
}

export function nodesIn(names: string | undefined): { readonly clusterId: string; readonly node: number }[] {
  return urisIn(names).flatMap((uri) => {
    const [, clusterId, node] = NODE_NAME.exec(uri) ?? []
    return clusterId === undefined ? [] : [{ clusterId, node: Number(node) }]
  })
}

function urisIn(names: string | undefined): string[] {
  return (names ?? '')
    .split(', ')
    .filter((name) => name.startsWith(URI))
    .map((name) => name.slice(URI.length))
}
