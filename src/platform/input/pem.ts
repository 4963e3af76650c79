/** Reads certificates and keys as tools export them, or as copy and paste has mangled them. */
import { createPrivateKey, createPublicKey, type KeyObject, X509Certificate } from 'node:crypto'
import { InputError } from './input-error.js'
import { decodeText } from './text.js'

/** Matches a PEM block whose lines may be indented, joined, or separated by JSON-style escaped newlines. */
const BLOCK = /-----BEGIN ([A-Z\d ]+)-----([\w+/=\s\\]+)-----END \1-----/g
const BEGIN = '-----BEGIN '
const BEGIN_IN_BASE64 = 'LS0tLS1CRUdJTi'
const DER_SEQUENCE = 0x30
const PRIVATE_KEY = /-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]+-----/s
const ENCRYPTED = /-----BEGIN ENCRYPTED |Proc-Type: 4,ENCRYPTED/

const DER_READERS: readonly ((key: Buffer) => string | Buffer)[] = [
  certificatesOfDer,
  ...(['pkcs8', 'sec1', 'pkcs1'] as const).map(
    (type) => (key: Buffer) =>
      createPrivateKey({ key, format: 'der', type }).export({ format: 'pem', type: 'pkcs8' }),
  ),
  (key) => createPublicKey({ key, format: 'der', type: 'spki' }).export({ format: 'pem', type: 'spki' }),
]

/**
 * Normalizes a file to PEM that OpenSSL can read. The input may be PEM, DER, or base64-encoded PEM as in a
 * Kubernetes secret. Throws an `InputError` for other binary formats, and for text that is not UTF-8.
 */
export function toPem(bytes: Buffer): string {
  if (bytes[0] === DER_SEQUENCE && !bytes.includes(BEGIN)) return pemOfDer(bytes)
  const text = decodeText(bytes)
  if (text.trimStart().startsWith(BEGIN_IN_BASE64)) return toPem(Buffer.from(text, 'base64'))
  return text.replace(BLOCK, (_, label: string, body: string) => {
    const lines = body.replace(/\\[rn]|\s/g, '').replace(/.{1,64}/g, '$&\n')
    return `\n${BEGIN}${label}-----\n${lines}-----END ${label}-----\n`
  })
}

function pemOfDer(der: Buffer): string {
  for (const read of DER_READERS)
    try {
      return read(der).toString()
    } catch {
      // Try the next format.
    }
  throw new InputError(
    'it is binary, and not a certificate or an unencrypted key in DER; convert PKCS #12 with "openssl pkcs12 -nodes", and an encrypted key with "openssl pkey"',
  )
}

/** Converts a whole DER chain to PEM. `X509Certificate` alone would read only the first certificate. */
function certificatesOfDer(der: Buffer): string {
  const first = new X509Certificate(der)
  const others = der.subarray(first.raw.length)
  return first.toString() + (others[0] === DER_SEQUENCE ? certificatesOfDer(others) : '')
}

/**
 * Returns the end of an error message that names the first PEM block, such as `, but "BEGIN PRIVATE KEY"`.
 */
export function foundInstead(pem: string): string {
  const label = /-----BEGIN ([A-Z\d ]+)-----/.exec(pem)?.[1]
  return label === undefined ? '' : `, but "BEGIN ${label}"`
}

/** Throws an `InputError` whose message names `file`. */
export function privateKeyIn(pem: string, file: string): KeyObject {
  try {
    // Pass only the key's block, because Deno rejects any surrounding text.
    return createPrivateKey(PRIVATE_KEY.exec(pem)?.[0] ?? pem)
  } catch (cause) {
    throw new InputError(`${file} ${keyProblem(pem)}`, { cause })
  }
}

function keyProblem(pem: string): string {
  if (ENCRYPTED.test(pem)) return 'is encrypted; remove its passphrase with "openssl pkey"'
  if (/-----BEGIN (RSA |EC )?PRIVATE KEY/.test(pem)) return 'has a key that is incomplete or damaged'
  return `has no private key for TLS${foundInstead(pem)}`
}
