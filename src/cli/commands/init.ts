import { join } from 'node:path'
import type { Command } from 'commander'
import { ADMIN_ROLE, NODE_ROLE } from '../../machine/commands/policy.js'
import type { NodeConfig } from '../../platform/config/config.js'
import { CliError, EXIT } from '../exit-codes.js'
import { configOption, nodeOption } from '../options.js'
import { exitCodes } from '../printing/help.js'
import { print } from '../printing/print.js'

const HELP = `
Examples:
  lockkeeper init --config cluster-configs/three.yaml --node 1

Run it once on each node of a new cluster, before "lockkeeper serve" or while
that waits. The cluster is founded when a majority of its nodes has this
permission and runs. The other nodes then receive everything from those.

Never put it into a script that starts a node: if the volumes were missing, it
would create a second cluster. A node that is added or replaced needs no "init".

With TLS, the new cluster has access control: see "lockkeeper auth".

${exitCodes({
  0: 'the node may found the cluster, or that exists already',
  66: `a certificate is missing or invalid, or lacks the role "${NODE_ROLE}"`,
  70: 'the data directory has data, or cannot be written',
  78: 'the configuration is invalid',
})}`

const ADMINISTRATOR = `An administrator needs a certificate with the organisation (O) "${ADMIN_ROLE}", such as certs/clients/admin of "lockkeeper certs init", or one from "lockkeeper certs client NAME --role ${ADMIN_ROLE}"`

export function addInit(program: Command): void {
  program
    .command('init')
    .summary('let a node found a new cluster')
    .description('Gives one node the permission to found a new cluster.')
    .addOption(configOption())
    .addOption(nodeOption())
    .addHelpText('after', HELP)
    .action(async ({ config: file, node }: { config: string; node: number }) => {
      const { loadFounderConfig } = await import('../../platform/config/config.js')
      const { refuseOldDirectory } = await import('../../cluster/format-0/directory.js')
      const { findCluster } = await import('../../cluster/recovery/index.js')
      const { assertNoData, permitFounding } = await import('../../cluster/recovery/new-directory.js')
      const config = loadFounderConfig(file, node)
      const { id, clusterId, data, tls } = config
      await refuseOldDirectory(data)
      // Report existing data only after checking for a cluster, because a waiting node receives data as soon
      // as the others have founded one.
      const [emptiness] = await Promise.allSettled([assertNoData(data)])
      await assertNodeRole(config)
      if ((await findCluster(config)) !== undefined)
        return print(
          `Cluster ${clusterId} exists already, so nothing was written. If node ${id} is a member, it receives its data when it runs. If it is new, add it with "lockkeeper members add".`,
        )
      if (emptiness.status === 'rejected') throw emptiness.reason
      await permitFounding(config)
      print(`Node ${id} may found cluster ${clusterId} in ${data}.`)
      if (tls !== undefined) print(`Access control will be on. ${ADMINISTRATOR}.`)
    })
}

/**
 * Throws if the node's client certificate lacks the node role, which it needs to rejoin after losing its
 * disk.
 */
async function assertNodeRole({ tls }: NodeConfig): Promise<void> {
  if (tls === undefined) return
  const { readCertificates } = await import('../certificates/credential-directory.js')
  const { ownerOf } = await import('../../platform/tls/certificate-names.js')
  const { CREDENTIAL_FILES } = await import('../../platform/tls/credential-files.js')
  const directory = join(tls, 'client')
  const [certificate] = readCertificates(directory, CREDENTIAL_FILES.cert)
  if (ownerOf(certificate!).roles.some((role) => role === NODE_ROLE || role === ADMIN_ROLE)) return
  throw new CliError(
    EXIT.noInput,
    `nothing was written: a new cluster with TLS has access control, and ${join(directory, CREDENTIAL_FILES.cert)} lacks the role "${NODE_ROLE}". Issue it again with that organisation (O). ${ADMINISTRATOR}`,
  )
}
