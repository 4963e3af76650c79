import { X509Certificate } from 'node:crypto'
import { fingerprintOf } from './fingerprint.js'

const URI = 'URI:'
const NODE_NAME = /^lockkeeper:\/\/([^/]+)\/node\/(\d+)$/
/** Characters: RFC 5280, appendix A.1. */
export const COMMON_NAME_MAX = 64

/** Of a node on the port for peers: a URI among the subject's alternative names. */
export function nodeName(clusterId: string, node: number): string {
  return `lockkeeper://${clusterId}/node/${node}`
}

export function certificateIn(der: Buffer): X509Certificate {
  // Given DER, Node.js would prefer any PEM that it finds within it.
  const pem = `-----BEGIN CERTIFICATE-----\n${der.toString('base64')}\n-----END CERTIFICATE-----\n`
  return new X509Certificate(pem)
}

/** The identity of a client, as its certificate says. */
export interface CertificateOwner {
  readonly name: string
  /** Each once. */
  readonly roles: readonly string[]
}

/**
 * As in Kubernetes and etcd, the name is the common name (CN) of the subject, and the roles are its organisations (O).
 * Without a common name, it is the first of the alternative names.
 */
export function ownerOf(certificate: X509Certificate): CertificateOwner {
  // Unlike the text of the subject, this has the values as they are. An attribute that occurs repeatedly is an array.
  const subject = certificate.toLegacyObject().subject as { CN?: string | string[]; O?: string | string[] }
  const [commonName] = [subject.CN ?? []].flat()
  return {
    name: commonName ?? /:([^,]+)/.exec(certificate.subjectAltName ?? '')?.[1] ?? '',
    roles: [...new Set([subject.O ?? []].flat())],
  }
}

/** A revocation names certificates by a selector: see `Revocation` in the contract. */
export function nodeSelector(number: number, clusterId?: string): string {
  return clusterId === undefined ? `node:${number}` : `node:${number}@${clusterId}`
}

/** The fingerprint of a whole certificate would not do: its holder can change an ECDSA signature, and keep it valid. */
export function keySelectorOf({ publicKey }: X509Certificate): string {
  return `key:${fingerprintOf(publicKey)}`
}

/** The selectors that revoke this certificate of a client. One that several nodes share outlasts the removal of each. */
export function selectorsOf(certificate: X509Certificate, { name }: CertificateOwner): string[] {
  const nodes = nodesIn(certificate.subjectAltName)
  const ofNode =
    nodes.length === 1
      ? nodes.flatMap(({ node, clusterId }) => [nodeSelector(node), nodeSelector(node, clusterId)])
      : []
  return [keySelectorOf(certificate), `name:${name}`, ...ofNode]
}

/**
 * Why a certificate is not that of this node; undefined if it is. `names`: its subject's alternative names, as Node.js
 * writes them.
 */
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

/** The nodes among the alternative names of a subject. */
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
