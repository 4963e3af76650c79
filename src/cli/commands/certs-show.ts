import type { X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from 'commander'
import {
  type CertificateChain,
  chainOf,
  chainProblem,
  oneLine,
  trustProblem,
} from '../../platform/tls/certificate-chain.js'
import { ownerOf } from '../../platform/tls/certificate-names.js'
import { CREDENTIAL_FILES } from '../../platform/tls/credential-files.js'
import { readCertificates } from '../certificates/credential-directory.js'
import { inEachDirectory } from '../certificates/each-directory.js'
import { exitCodes } from '../printing/help.js'
import { print, printError } from '../printing/print.js'
import { type Column, renderTable } from '../printing/table.js'

const HELP = `
Examples:
  lockkeeper certs show certs/nodes/*/* certs/clients/*

EXPIRES is the earliest date in the chain, which may be that of an authority.

${exitCodes({ 0: 'shown', 66: 'a directory has no certificate' })}`

interface ShownCertificate {
  readonly directory: string
  readonly certificate: X509Certificate
  readonly chain: CertificateChain
  readonly problem: string | undefined
}

const COLUMNS: readonly Column<ShownCertificate>[] = [
  { title: 'DIRECTORY', cell: ({ directory }) => directory },
  { title: 'OWNER', cell: ({ certificate }) => ownerOf(certificate).name },
  { title: 'ROLES', cell: ({ certificate }) => ownerOf(certificate).roles.join(', ') },
  { title: 'AUTHORITY', cell: ({ certificate }) => oneLine(certificate.issuer) },
  { title: 'EXPIRES', cell: ({ chain }) => new Date(chain.expiresMs).toISOString().slice(0, 10) },
]

export function addCertsShow(certs: Command): void {
  certs
    .command('show')
    .summary('show who has a certificate, and until when')
    .description('Shows the owners of certificates, and when these expire.')
    .argument('<directories...>', 'each with ca.crt, tls.crt and tls.key')
    .addHelpText('after', HELP)
    .action(async (directories: string[]) => {
      const rows = await inEachDirectory(directories, shown)
      if (rows.length > 0) print(renderTable(COLUMNS, rows))
      for (const { directory, problem } of rows)
        if (problem !== undefined) printError(`warning: in ${directory}, ${problem}`)
    })
}

function shown(directory: string): ShownCertificate {
  const { ca, cert } = CREDENTIAL_FILES
  const sent = readCertificates(directory, cert)
  const authorities = existsSync(join(directory, ca)) ? readCertificates(directory, ca) : []
  const chain = chainOf(sent, authorities)
  const problem = chainProblem(chain, authorities) ?? trustProblem(chain) ?? earlyEnd(chain)
  return { directory, certificate: sent[0]!, chain, problem }
}

function earlyEnd({ certificates, expiresMs }: CertificateChain): string | undefined {
  const first = certificates.find(({ validTo }) => Date.parse(validTo) === expiresMs)!
  if (first === certificates[0]) return undefined
  return `the authority "${oneLine(first.subject)}" expires before the certificate: replace the authority`
}
