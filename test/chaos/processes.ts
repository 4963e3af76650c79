/** What Linux knows of the processes of a node. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'

/** A process or a descriptor can end while it is read. */
function unlessGone(read: () => string[]): string[] {
  try {
    return read()
  } catch {
    return []
  }
}

/** Returns the ids of the core and its gateway. */
export function withChildren(pid: number): number[] {
  const children = unlessGone(
    () => readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [],
  )
  return [pid, ...children.map(Number)]
}

export function descriptorsOf(pid: number): string[] {
  return unlessGone(() => readdirSync(`/proc/${pid}/fd`)).flatMap((name) =>
    unlessGone(() => [readlinkSync(`/proc/${pid}/fd/${name}`)]),
  )
}

/** Returns the open loopback sockets that are connected to a port, as `descriptorsOf` lists them. */
export function socketsTo(port: number, fromPort?: number): string[] {
  const end = (each: number): string => `0100007F:${each.toString(16).toUpperCase().padStart(4, '0')}`
  return readFileSync('/proc/net/tcp', 'utf8')
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter(([, from, to]) => to === end(port) && (fromPort === undefined || from === end(fromPort)))
    .flatMap((fields) => (fields[9] === '0' ? [] : `socket:[${fields[9]}]`))
}
