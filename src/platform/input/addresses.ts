/** Parses addresses as people write them. Nodes exchange only plain host:port. */
import { parseAddress } from '../net/address.js'
import { unquoted } from './text.js'

const PLAIN_SCHEME = /^(?:(?:grpc|http|tcp|redis|lockkeeper):\/\/|dns:\/\/\/)/i
/** Matches a JSON or YAML list, but not a bracketed IPv6 address. */
const BRACKETED_LIST = /^\[(\s*["'].*|[^[\]]*,[^[\]]*)\]$/s

/** Explanations of why an address is invalid. The first match is shown. */
const CAUSES: readonly (readonly [pattern: RegExp, cause: string])[] = [
  // A TLS scheme is refused, because ignoring it would send plaintext where the user expects encryption.
  [/^(https|grpcs|rediss|tls|ssl):\/\//i, 'has a scheme (leave it out: the setting "tls" turns TLS on)'],
  [/:\/\//, 'has an unknown scheme'],
  [/\//, 'has a path'],
  [/@/, 'has a user name'],
  [/[,;\s]/, 'has several parts'],
  [/^:?\d+$/, 'has no host'],
  [/^[\da-f]*:[\da-f]*:[\da-f:.]*$/i, 'needs brackets around the IPv6 address, as in [::1]:7101'],
  [/^(\[.*\]|[^:]+):?$/, 'has no port'],
  [/^(\[.*\]|[\w.-]+):[^:]+$/, 'has a port that is not from 1 to 65535'],
  [/./, 'has an invalid host'],
]

/**
 * Removes quotes, white space, a scheme such as `grpc://`, and a trailing slash. The result may be invalid.
 */
export function plainAddress(text: string): string {
  return unquoted(text)
    .replace(PLAIN_SCHEME, '')
    .replace(/(?<=\d)\/$/, '')
}

/** Splits a list at commas, semicolons and white space, and returns the `plainAddress` of each part. */
export function plainAddresses(text: string): string[] {
  const list = text.trim()
  return (BRACKETED_LIST.exec(unquoted(list))?.[1] ?? list)
    .split(/[,;\s"'“”‘’]+/)
    .filter((part) => part !== '')
    .map(plainAddress)
}

/** Says why a plain address is not host:port, as in "has no port". Returns undefined if it is valid. */
export function addressProblem(address: string): string | undefined {
  if (parseAddress(address) !== undefined) return undefined
  return CAUSES.find(([pattern]) => pattern.test(address))?.[1] ?? 'is empty'
}
