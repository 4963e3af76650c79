import { statSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import type { Command } from 'commander'
import { isSelector } from '../../machine/commands/policy.js'
import { keySelectorOf, ownerOf } from '../../platform/tls/certificate-names.js'
import { CREDENTIAL_FILES } from '../../platform/tls/credential-files.js'
import type { Revocation } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { readCertificates } from '../certificates/credential-directory.js'
import { ClusterCalls } from '../cluster-calls.js'
import { CliError, EXIT } from '../exit-codes.js'
import { addressesOf, connectOption } from '../options.js'
import { path } from '../parsers.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { printEscaped } from '../printing/print.js'

const HELP = `
Examples:
  lockkeeper certs revoke certs/clients/billing --note "laptop stolen"
  lockkeeper certs revoke name:billing     all with this name, future ones too
  lockkeeper certs revoke node:4           those of a node that is not a member
  lockkeeper certs revoke name:billing --undo

A directory or a file stands for the key in its certificate. All nodes refuse
that key from now on, and close its connections. Its sessions end with their
TTL. You can't revoke the certificate with which you connect, or the key that a
member shows to its peers. It needs the permission "admin".

${exitCodesOfConnecting({ 0: 'done', 66: 'a certificate is missing' })}`

interface RevokeFlags {
  readonly note?: string
  readonly undo?: boolean
}

export function addCertsRevoke(certs: Command): void {
  certs
    .command('revoke')
    .summary('shut out a stolen or retired key')
    .description('Makes the cluster refuse certificates.')
    .argument('<certificates...>', 'each a directory, a file, key:SHA256, name:NAME or node:NUMBER')
    .option('--note <text>', 'why, for the list and the audit log (default: the owner)')
    .option('--undo', 'accept them again')
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(async (certificates: string[], { note, undo = false }: RevokeFlags, self: Command) => {
      const revocations = certificates.map(revocationFor)
      using cluster = new ClusterCalls(addressesOf(self))
      for (const { selector, note: owner } of revocations) {
        await cluster.call('revokeCertificates', { selector, note: note ?? owner, undo })
        printEscaped(`${selector}${owner && ` of "${owner}"`} is ${undo ? 'not revoked' : 'revoked'} now.`)
      }
    })
}

function revocationFor(text: string): Revocation {
  if (isSelector(text)) return { selector: text, note: '' }
  if (/^(key|name|node):/.test(text))
    throw new CliError(
      EXIT.usage,
      `"${text}" is invalid: a key has 64 lowercase hex digits, a name is not empty, and a node is a number`,
    )
  const file = path(text)
  const [certificate] = statSync(file, { throwIfNoEntry: false })?.isDirectory()
    ? readCertificates(file, CREDENTIAL_FILES.cert)
    : readCertificates(dirname(file), basename(file))
  if (certificate!.ca)
    throw new CliError(
      EXIT.usage,
      `${text} is an authority; replace it with "lockkeeper certs rotate", or revoke only its own key as ${keySelectorOf(certificate!)}`,
    )
  return { selector: keySelectorOf(certificate!), note: ownerOf(certificate!).name }
}
