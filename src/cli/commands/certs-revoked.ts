import type { Command } from 'commander'
import type { Revocation } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { ClusterCalls } from '../cluster-calls.js'
import { addressesOf, connectOption, type JsonFlag, jsonOption } from '../options.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { print, printJson } from '../printing/print.js'
import { type Column, renderTable } from '../printing/table.js'

const HELP = `
Examples:
  lockkeeper certs revoked

${exitCodesOfConnecting({ 0: 'shown' })}`

const COLUMNS: readonly Column<Revocation>[] = [
  { title: 'CERTIFICATES', cell: ({ selector }) => selector },
  { title: 'NOTE', cell: ({ note }) => note },
]

export function addCertsRevoked(certs: Command): void {
  certs
    .command('revoked')
    .summary('list the revoked certificates')
    .description('Lists the certificates that the cluster refuses.')
    .addOption(jsonOption('one revocation per line'))
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async ({ json = false }: JsonFlag, self: Command) => {
      using cluster = new ClusterCalls(addressesOf(self))
      const { revocations } = await cluster.call('listRevocations', {})
      if (json) for (const revocation of revocations) printJson(revocation)
      else print(revocations.length === 0 ? 'No certificate is revoked.' : renderTable(COLUMNS, revocations))
    })
}
