import type { Command } from 'commander'
import { directoryOption, renewCertificate } from '../certificates/certificates.js'
import { inEachDirectory } from '../certificates/each-directory.js'
import { exitCodes } from '../printing/help.js'

const HELP = `
Examples:
  lockkeeper certs renew certs/nodes/*/* certs/clients/*

The new certificates have the same names and roles, and are valid for a year.
Copy them to the machines that use them: nothing has to be restarted.
A client's earlier keys stay valid. Their certificates are kept in replaced.crt
until they expire, for "certs revoke".

The directory of a client that has only ca.crt and a token is skipped. If a
directory fails, the others are still renewed.

${exitCodes({
  0: 'renewed',
  66: 'a directory has no certificate, or one of another authority',
})}`

interface RenewFlags {
  readonly directory: string
}

export function addCertsRenew(certs: Command): void {
  certs
    .command('renew')
    .summary('replace certificates before they expire')
    .description('Replaces the certificates in these directories by new ones.')
    .argument('<directories...>', 'each with ca.crt, tls.crt and tls.key')
    .addOption(directoryOption())
    .addHelpText('after', HELP)
    .action(async (directories: string[], { directory }: RenewFlags) => {
      await inEachDirectory(directories, (own) => renewCertificate(own, directory))
    })
}
