import type { Command } from 'commander'
import { exitCodes } from '../printing/help.js'
import { addCertsClient } from './certs-client.js'
import { addCertsInit } from './certs-init.js'
import { addCertsNode } from './certs-node.js'
import { addCertsRenew } from './certs-renew.js'
import { addCertsRevoke } from './certs-revoke.js'
import { addCertsRevoked } from './certs-revoked.js'
import { addCertsRotate } from './certs-rotate.js'
import { addCertsShow } from './certs-show.js'

const HELP = `
Examples:
  lockkeeper certs init --config cluster-configs/secure.yaml
  lockkeeper certs client orders

Certificates of another authority work the same way: a node and a client read
ca.crt, tls.crt and tls.key in a directory, as cert-manager writes them.

${exitCodes({ 0: 'written', 73: 'a certificate exists there already: nothing is overwritten' })}`

export function addCerts(program: Command): void {
  const certs = program
    .command('certs')
    .summary('make certificates for nodes and clients')
    .description('Makes the certificates with which nodes and clients recognize each other.')
    .enablePositionalOptions()
    .addHelpText('after', HELP)
  addCertsInit(certs)
  addCertsNode(certs)
  addCertsClient(certs)
  addCertsRenew(certs)
  addCertsRotate(certs)
  addCertsRevoke(certs)
  addCertsRevoked(certs)
  addCertsShow(certs)
}
