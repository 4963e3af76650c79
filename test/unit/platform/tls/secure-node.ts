import { join } from 'node:path'
import { credentials } from '@grpc/grpc-js'
import { CredentialFiles } from '../../../../src/platform/tls/credential-files.js'
import { OneNode } from '../../service/one-node.js'

/** `tls`: the directory of the node. Its generated client shows the node's own certificate. */
export function startSecure(tls: string): Promise<OneNode> {
  const { context } = new CredentialFiles(join(tls, 'client')).current()
  return OneNode.start(1, { tls, client: credentials.createFromSecureContext(context) })
}
