/** Parses the arguments of `certs revoke`. */
import type { X509Certificate } from 'node:crypto'
import { statSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { isSelector } from '../../machine/commands/policy.js'
import { keySelectorOf, ownerOf } from '../../platform/tls/certificate-names.js'
import { CREDENTIAL_FILES } from '../../platform/tls/credential-files.js'
import { CliError, EXIT } from '../exit-codes.js'
import { path } from '../parsers.js'
import { readCertificates } from './credential-directory.js'
import { replacedCertificates } from './replaced-certificates.js'

export interface RevocationTarget {
  readonly selector: string
  /** The name in the certificate; '' if only the selector was given. */
  readonly owner: string
  readonly certificate?: X509Certificate
  /** Set if the argument was a directory: whether this is the directory's current key or a replaced one. */
  readonly inDirectory?: 'current' | 'replaced'
}

/**
 * Common mistakes that make a `name:` argument match no certificate. Ordinary names such as "Doe, Jo" and
 * "*.example.com" must pass.
 */
const MISTAKES: readonly (readonly [RegExp, string])[] = [
  [
    /(^|[,/]\s*)(CN|OU?|C|L|ST|DC|UID|commonName|subject)\s*=/i,
    'looks like a subject; give only the value of its CN',
  ],
  [/^(name|key|node|CN|DNS|URI|email):/, 'has a second prefix; leave that out'],
  [/^[\s"']|[\s"']$|[\p{Cc}\p{Cf}]/u, 'has quotes, outer spaces or invisible characters; remove them'],
  [/[,;|](?! )/, 'looks like a list; give each name as an argument of its own'],
  [/.\*|^\*(?!\.)|\?/, 'looks like a pattern; give each name in full'],
  [/^[.~]*\/|^certs\/|\.(crt|pem)$/, 'looks like a path; give that without "name:"'],
]

/**
 * Parses one argument of `certs revoke`, or throws a `CliError`. With `isLiteral`, names are not checked for
 * mistakes.
 */
export function targetsIn(text: string, isLiteral: boolean): RevocationTarget[] {
  if (!/^(key|name|node):/.test(text)) return targetsInFile(text)
  if (!isSelector(text))
    throw new CliError(
      EXIT.usage,
      `"${text}" is invalid: a key has 64 lowercase hex digits, a name is not empty, and a node is a number`,
    )
  const isChecked = text.startsWith('name:') && !isLiteral
  const mistake = isChecked && MISTAKES.find(([pattern]) => pattern.test(text.slice('name:'.length)))
  if (mistake)
    throw new CliError(
      EXIT.usage,
      `nothing was revoked: ${JSON.stringify(text)} ${mistake[1]}. If the name is exactly this, add --literal`,
    )
  return [{ selector: text, owner: '' }]
}

/** Returns the certificates in a file or directory, except those of authorities. */
function targetsInFile(text: string): RevocationTarget[] {
  const file = path(text)
  const isDirectory = statSync(file, { throwIfNoEntry: false })?.isDirectory()
  const all = isDirectory
    ? readCertificates(file, CREDENTIAL_FILES.cert)
    : readCertificates(dirname(file), basename(file))
  const leaves = all.filter(({ ca }) => !ca)
  if (leaves.length === 0)
    throw new CliError(
      EXIT.usage,
      `${text} is an authority; replace it with "lockkeeper certs rotate", or revoke only its own key as ${keySelectorOf(all[0]!)}`,
    )
  if (!isDirectory) return leaves.map(targetOf)
  return [
    ...leaves.map((each) => ({ ...targetOf(each), inDirectory: 'current' as const })),
    ...replacedCertificates(file).map((each) => ({ ...targetOf(each), inDirectory: 'replaced' as const })),
  ]
}

function targetOf(certificate: X509Certificate): RevocationTarget {
  return { selector: keySelectorOf(certificate), owner: ownerOf(certificate).name, certificate }
}
