import { readFileSync } from 'node:fs'
import { isIP } from 'node:net'

/** Returns the IP addresses that hosts(5) lists for a host. */
export function listedAddresses(host: string, hosts = read('/etc/hosts')): string[] {
  const name = host.toLowerCase().replace(/\.$/, '')
  return rowsOf(hosts).flatMap(([ip = '', ...names]) => (names.includes(name) && isIP(ip) !== 0 ? [ip] : []))
}

/** Returns the names to query, in order, according to the search domains and `ndots` of resolv.conf(5). */
export function searchNames(name: string, resolvConf = read('/etc/resolv.conf')): string[] {
  if (name.endsWith('.')) return [name]
  let domains: string[] = []
  let ndots = 1
  for (const [key, ...values] of rowsOf(resolvConf)) {
    if (key === 'search' || key === 'domain') domains = values.filter((domain) => domain !== '.')
    if (key === 'options') ndots = Number(/\bndots:(\d+)/.exec(values.join(' '))?.[1] ?? ndots)
  }
  const qualified = domains.map((domain) => `${name}.${domain}`)
  return name.split('.').length > ndots ? [name, ...qualified] : [...qualified, name]
}

function rowsOf(text: string): string[][] {
  const lines = text.toLowerCase().split('\n')
  return lines.map((line) =>
    line
      .replace(/[#;].*/, '')
      .trim()
      .split(/\s+/),
  )
}

/**
 * Reads synchronously, to avoid waiting for the thread pool. As in libc, an unreadable file counts as empty.
 */
function read(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}
