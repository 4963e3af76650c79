/** The libraries with which Python, Go and Java programs take locks from etcd and ZooKeeper. Each name has the version. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { driverSource } from '../server-processes.js'
import type { Deployment } from '../system.js'
import type { Entrant } from '../turns.js'
import { installPinned } from './pinned.js'

export function pythonLibrary(library: 'kazoo' | 'aetcd', nodes: Deployment): Entrant {
  const { directory } = installPinned('python')
  const variables = [`PYTHONPATH=${directory}`, `PYTHONPYCACHEPREFIX=${join(directory, 'bytecode')}`]
  return {
    name: `${library} ${versionIn(directory, library)}`,
    deployment: {
      ...nodes,
      driver: ['env', ...variables, 'python3', driverSource('other_libraries.py'), library],
    },
  }
}

/** The client and the server of etcd are released together. */
export function etcdLibrary(nodes: Deployment): Entrant {
  return { name: `etcd's client ${installPinned('etcd').version}`, deployment: nodes }
}

export function curatorLibrary(nodes: Deployment): Entrant {
  const [java, ...args] = nodes.driver
  return {
    name: `Curator ${versionIn(installPinned('zookeeper').directory, 'curator-recipes')}`,
    deployment: { ...nodes, driver: [java, '-Dcurator=true', ...args] },
  }
}

/** Reads the version from a file name such as `kazoo-2.11.0.dist-info`. */
function versionIn(directory: string, library: string): string {
  const file = readdirSync(directory).find((name) => name.startsWith(`${library}-`))!
  return file.slice(library.length + 1, file.lastIndexOf('.'))
}
