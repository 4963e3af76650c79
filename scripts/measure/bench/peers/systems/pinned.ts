import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { driverSource } from '../server-processes.js'

export const PINNED_PEERS = fileURLToPath(
  new URL('../../../../../../node_modules/.cache/peers', import.meta.url),
)

/** Builds the pinned server and driver of a service, or installs the libraries for Python, unless they are up to date. */
export function installPinned(service: 'etcd' | 'zookeeper' | 'python'): {
  directory: string
  version: string
} {
  execFileSync(driverSource('../install'), [service], { stdio: ['ignore', process.stderr, process.stderr] })
  const directory = join(PINNED_PEERS, service)
  return { directory, version: readFileSync(join(directory, 'version'), 'utf8').trim() }
}
