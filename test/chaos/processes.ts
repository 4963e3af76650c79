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

/** Returns the descriptor of the loopback connection from one port to another, as `descriptorsOf` lists it. */
export function socketBetween(...ports: [from: number, to: number]): string {
  const ends = ports.map((port) => `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`).join(' ')
  const line = readFileSync('/proc/net/tcp', 'utf8')
    .split('\n')
    .find((each) => each.includes(ends))
  return `socket:[${line?.trim().split(/\s+/)[9]}]`
}
