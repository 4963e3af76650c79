/** Checks the arguments of `certs revoke` against the cluster's state. */
import { isNodeSelector } from '../../machine/commands/policy.js'
import { memberName, numberOf } from '../../platform/member-id.js'
import { nodesIn } from '../../platform/tls/certificate-names.js'
import type { AccessPolicy } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { CliError, EXIT } from '../exit-codes.js'
import { isOfClient } from './replaced-certificates.js'
import type { RevocationTarget } from './revocation-targets.js'

export interface RevocationFacts {
  readonly clusterId: string
  /** The disconnected members, which can't be asked which certificates they use. */
  readonly absent: readonly number[]
  readonly policy: AccessPolicy | undefined
  readonly revoked: ReadonlySet<string>
}

/**
 * Throws a `CliError` if the certificate names a disconnected member. The cluster's own check protects a
 * member's key only if that member replies.
 */
export function checkAbsentMembers(
  { selector, certificate }: RevocationTarget,
  facts: RevocationFacts,
): void {
  const named = nodesIn(certificate?.subjectAltName).filter(({ clusterId }) => clusterId === facts.clusterId)
  const member = facts.absent.find((id) => named.some(({ node }) => node === numberOf(id)))
  if (member === undefined || facts.revoked.has(selector)) return
  throw new CliError(
    EXIT.usage,
    `nothing was revoked: this could shut out node ${memberName(member)}, which is a member and is not connected; start it with a new certificate first, or remove it. To revoke the key anyway, give it as ${selector}`,
  )
}

/** Returns warnings about why a revocation may not have the intended effect. */
export function doubtsAbout(
  { selector, owner, certificate, inDirectory }: RevocationTarget,
  { absent, policy }: RevocationFacts,
): string[] {
  if (inDirectory === 'current' && owner !== '' && isOfClient(certificate!))
    return [
      `a directory may lack earlier keys: releases before 0.8.0 kept none. Only "name:${owner}" covers every key. That also refuses future certificates with this name, and leaves tokens valid`,
    ]
  if (certificate !== undefined || isNodeSelector(selector)) return []
  const ofMembers = absent.map(
    (id) =>
      `node ${memberName(id)} is not connected. If it uses ${selector}, give it a new certificate before it returns`,
  )
  if (selector.startsWith('name:'))
    return [...ofMembers, ...doubtsAboutName(selector.slice('name:'.length), policy)]
  return [
    ...ofMembers,
    'this must be the SHA-256 of a public key; the fingerprint of a whole certificate matches nothing',
  ]
}

function doubtsAboutName(name: string, policy: AccessPolicy | undefined): string[] {
  const { users = [], roles = [], tokens = [] } = policy ?? {}
  if (tokens.some(({ user }) => user === name))
    return [`the tokens of "${name}" stay valid: end them with "lockkeeper token revoke"`]
  if (users.some((user) => user.name === name)) return []
  const fact = roles.some((role) => role.name === name)
    ? 'is a role, and not a user'
    : 'is not a user in the access policy'
  return [
    `"${name}" ${fact}. Only certificates with exactly this name are refused: see "lockkeeper certs show"`,
  ]
}
