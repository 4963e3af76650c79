import { readFileSync } from 'node:fs'
import { isIP } from 'node:net'

/** The IP addresses of a host in the text of hosts(5). */
export function listedAddresses(host: string, hosts = read('/etc/hosts')): string[] {
  const name = host.toLowerCase().replace(/\.$/, '')
  return rowsOf(hosts).flatMap(([ip = '', ...names]) => (names.includes(name) && isIP(ip) !== 0 ? [ip] : []))
}

/** The names to ask DNS for, in order, by the search domains and `ndots` in the text of resolv.conf(5). */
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

/** Synchronous, because an asynchronous read would wait for the thread pool. As for libc, an unreadable file is empty. */
function read(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}
