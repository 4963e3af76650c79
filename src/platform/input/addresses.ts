/** Addresses as people write them. Nodes exchange only the plain form, which `parseAddress` reads. */
import { parseAddress } from '../net/address.js'
import { unquoted } from './text.js'

const PLAIN_SCHEME = /^(?:(?:grpc|http|tcp|redis|lockkeeper):\/\/|dns:\/\/\/)/i
/** A list as JSON or YAML has it. An IPv6 address also begins with a bracket. */
const BRACKETED_LIST = /^\[(\s*["'].*|[^[\]]*,[^[\]]*)\]$/s

/** The first cause that matches is shown. */
const CAUSES: readonly (readonly [pattern: RegExp, cause: string])[] = [
  // To drop such a scheme would send in the clear what the user expects to be encrypted.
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

/** Removes quotes, white space, a scheme such as `grpc://`, and a trailing slash. The result may be invalid. */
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
