import type { Command } from 'commander'
import { addClientCertificate, directoryOption } from '../certificates/certificates.js'
import { repeated, validName } from '../parsers.js'
import { exitCodes } from '../printing/help.js'
import { print, printError } from '../printing/print.js'
import { nameWarnings, oneRole } from '../rules.js'

const HELP = `
Examples:
  lockkeeper certs client orders --role client
  lockkeeper certs client deploy --role operator --role auditor
  LOCKKEEPER_TLS=certs/clients/orders lockkeeper status

${exitCodes({
  0: 'written; stdout has the directory',
  66: 'there is no authority in the directory',
  73: 'the client has a certificate already; nothing is overwritten',
})}`

interface ClientFlags {
  readonly directory: string
  readonly role: readonly string[]
}

function withoutRole(name: string): string {
  const user = /^\w[\w.@-]*$/.test(name) ? name : 'NAME'
  return `this certificate has no role; to let it use locks, run "lockkeeper user set ${user} --role client"`
}

export function addCertsClient(certs: Command): void {
  certs
    .command('client')
    .summary('for another client')
    .description('Makes a certificate for a client, and prints its directory.')
    .argument('<name>', 'who the client is, such as "orders"')
    .option(
      '--role <role>',
      'a role of the client; repeatable',
      repeated((text) => validName(oneRole(text))),
      [],
    )
    .addOption(directoryOption())
    .addHelpText('after', HELP)
    .action(async (name: string, { directory, role }: ClientFlags) => {
      print(await addClientCertificate(name, directory, role))
      if (role.length === 0) printError(withoutRole(name))
      for (const warning of nameWarnings('client', name)) printError(warning)
    })
}
