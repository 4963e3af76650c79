import type { Command } from 'commander'
import { addNodeCertificates, directoryOption, hostOption } from '../certificates/certificates.js'
import { nodeNumber } from '../parsers.js'
import { exitCodes } from '../printing/help.js'
import { print } from '../printing/print.js'

const HELP = `
Examples:
  lockkeeper certs node 4 --config node-4.yaml

${exitCodes({
  0: 'written; stdout has the directory',
  66: 'there is no authority in the directory',
  73: 'the node has certificates already; nothing is overwritten',
  78: 'the configuration is invalid',
})}`

interface NodeFlags {
  readonly config: string
  readonly directory: string
  readonly host?: readonly string[]
}

export function addCertsNode(certs: Command): void {
  certs
    .command('node')
    .summary('for a node that is added later')
    .description('Makes the certificates of one node, and prints their directory.')
    .argument('<id>', 'number of the node in the configuration', nodeNumber)
    .requiredOption('--config <file>', 'configuration file')
    .addOption(hostOption())
    .addOption(directoryOption())
    .addHelpText('after', HELP)
    .action(async (id: number, { config, directory, host }: NodeFlags) => {
      print(await addNodeCertificates(config, id, directory, host))
    })
}
