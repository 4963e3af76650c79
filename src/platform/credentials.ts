import { join } from 'node:path'
import type { NodeConfig } from './config/config.js'
import type { LineLogger } from './log/logger.js'
import { trustProblem, usageProblem } from './tls/certificate-chain.js'
import { otherNodeProblem } from './tls/certificate-names.js'
import { CredentialFiles } from './tls/credential-files.js'

/**
 * Loads the certificates of this node's peer port or client port. Returns undefined without TLS. Throws a
 * `CredentialsError`.
 */
export function credentialsOf(
  { tls, clusterId, id }: Pick<NodeConfig, 'tls' | 'clusterId' | 'id'>,
  whom: 'peer' | 'client',
  logger: LineLogger,
): CredentialFiles | undefined {
  if (tls === undefined) return undefined
  return new CredentialFiles(join(tls, whom), {
    check: ({ subjectAltName }, chain) =>
      (whom === 'peer'
        ? (otherNodeProblem(subjectAltName, clusterId, id) ?? usageProblem(chain, 'client'))
        : undefined) ??
      usageProblem(chain, 'server') ??
      trustProblem(chain),
    onInvalid: ({ message }) =>
      logger.error({ reason: message }, 'new certificates are not used; the ones before them stay in use'),
  })
}
