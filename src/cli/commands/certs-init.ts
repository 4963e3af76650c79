import type { Command } from 'commander'
import { directoryOption, hostOption, initCertificates } from '../certificates/certificates.js'
import { exitCodes } from '../printing/help.js'
import { print } from '../printing/print.js'

const HELP = `
Examples:
  lockkeeper certs init --config cluster-configs/secure.yaml

Makes an authority for nodes and one for clients, certificates for each node in
nodes/1, nodes/2 and so on, and one for the client "admin". Copy to each machine
only the directory of its own node: the configuration names it as "tls".

${exitCodes({
  0: 'written',
  73: 'a file exists there already; nothing is overwritten',
  78: 'the configuration is invalid',
})}`

interface InitFlags {
  readonly config: string
  readonly directory: string
  readonly host?: readonly string[]
}

export function addCertsInit(certs: Command): void {
  certs
    .command('init')
    .summary('for all nodes of a configuration, and the client "admin"')
    .description('Makes all certificates that a cluster needs.')
    .requiredOption('--config <file>', 'configuration file; see cluster-configs/secure.yaml')
    .addOption(hostOption())
    .addOption(directoryOption())
    .addHelpText('after', HELP)
    .action(async ({ config, directory, host }: InitFlags) => {
      const admin = await initCertificates(config, directory, host)
      print(`The certificates are written. Run "lockkeeper init" for each node, start them, and then:

  export LOCKKEEPER_TLS=${admin}

Keep ${directory}/authority-* in a safe place: with these keys, anyone can join the cluster. No node needs them.`)
    })
}
