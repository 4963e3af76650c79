import type { Command } from 'commander'
import { checkAbsentMembers, doubtsAbout, type RevocationFacts } from '../certificates/revocation-checks.js'
import { type RevocationTarget, targetsIn } from '../certificates/revocation-targets.js'
import { ClusterCalls } from '../cluster-calls.js'
import { addressesOf, connectOption } from '../options.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { printError, printEscaped } from '../printing/print.js'

const HELP = `
Examples:
  lockkeeper certs revoke certs/clients/billing --note "laptop stolen"
  lockkeeper certs revoke name:billing     all with this name, future ones too
  lockkeeper certs revoke node:4           those of a node that is not a member
  lockkeeper certs revoke name:billing --undo

A file stands for the keys in all its certificates, except those of authorities.
A directory stands for its tls.crt, and for the keys that "certs renew" and
"certs rotate" have replaced there; --undo accepts only the current key again.

All nodes refuse these keys from now on, and close their connections. Their
sessions end with their TTL. You can't revoke the certificate with which you
connect, or one that a member uses. It needs the permission "admin".

${exitCodesOfConnecting({ 0: 'done', 66: 'a certificate is missing' })}`

interface RevokeFlags {
  readonly note?: string
  readonly undo?: boolean
  readonly literal?: boolean
}

export function addCertsRevoke(certs: Command): void {
  certs
    .command('revoke')
    .summary('shut out a stolen or retired key')
    .description('Makes the cluster refuse certificates.')
    .argument('<certificates...>', 'each a directory, a file, key:SHA256, name:NAME or node:NUMBER')
    .option('--note <text>', 'why, for the list and the audit log (default: the owner)')
    .option('--undo', 'accept them again')
    .option('--literal', 'take a name that looks like a mistake as it is')
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(revoke)
}

async function revoke(
  certificates: string[],
  { note, undo = false, literal = false }: RevokeFlags,
  self: Command,
): Promise<void> {
  const named = certificates.flatMap((text) => targetsIn(text, literal || undo))
  using cluster = new ClusterCalls(addressesOf(self))
  const facts = await factsOf(cluster)
  // If a replaced key is already revoked, leave that revocation and its note alone: the key may have been
  // stolen.
  const stays = ({ inDirectory, selector }: RevocationTarget): boolean =>
    inDirectory === 'replaced' && facts.revoked.has(selector)
  const targets = named.filter((each) => !stays(each) && !(undo && each.inDirectory === 'replaced'))
  if (!undo) for (const target of targets) checkAbsentMembers(target, facts)
  for (const [k, target] of targets.entries()) {
    const { selector, owner } = target
    await cluster
      .call('revokeCertificates', { selector, note: note ?? owner, undo })
      .catch((error: unknown) => {
        for (const left of targets.slice(k + 1))
          printError(`warning: ${labelOf(left)} was not changed, because of the error below`)
        throw error
      })
    printEscaped(`${labelOf(target)} is ${undo ? 'not revoked' : 'revoked'} now.`)
    if (!undo) for (const doubt of doubtsAbout(target, facts)) printError(`warning: ${doubt}`)
    else if (!facts.revoked.has(selector))
      printError('warning: it was not revoked before either: see "lockkeeper certs revoked"')
  }
  for (const target of named.filter(stays))
    if (!targets.some(({ selector }) => selector === target.selector))
      printEscaped(`${labelOf(target)} was replaced, and stays revoked.`)
}

function labelOf({ selector, owner }: RevocationTarget): string {
  return `${selector}${owner && ` of "${owner}"`}`
}

async function factsOf(cluster: ClusterCalls): Promise<RevocationFacts> {
  const { revocations } = await cluster.call('listRevocations', {})
  const { policy } = await cluster.call('getAccessPolicy', {})
  const { clusterId, topology } = await cluster.call('getStatus', {})
  const absent = (topology?.members ?? []).filter(({ connected }) => !connected).map(({ id }) => id)
  return { clusterId, absent, policy, revoked: new Set(revocations.map(({ selector }) => selector)) }
}
