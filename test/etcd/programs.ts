import { execFile, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { promisify } from 'node:util'
import { GO_ENVIRONMENT } from '../../scripts/bench/peers/systems/etcd.js'
import { needs } from '../needs.js'

/** Only Debian's own Python sees the modules that Debian installs. */
export const PYTHON = '/usr/bin/python3'
/** Debian's Go matches Debian's libraries. */
const GO = existsSync('/usr/bin/go') ? '/usr/bin/go' : 'go'
const GO_LIBRARIES = ['go.etcd.io/etcd/clientv3', 'github.com/lib/pq']

export const NO_GO =
  needs(GO) ||
  (!GO_LIBRARIES.every((path) => existsSync(`${GO_ENVIRONMENT.GOPATH}/src/${path}`)) &&
    'needs the Go libraries for etcd and PostgreSQL')

export function needsModules(...modules: readonly string[]): string | false {
  return (
    spawnSync(PYTHON, ['-c', `import ${modules}`]).status !== 0 && `needs ${modules.join(' and ')} for Python`
  )
}

export function programPath(file: string): string {
  return resolve('test/etcd/programs', file)
}

/** Resolves with the path of the program, which is in `directory`. */
export async function buildGo(source: string, directory: string): Promise<string> {
  const program = resolve(directory, source.replace(/.*\/|\.go$/g, ''))
  await promisify(execFile)(GO, ['build', '-ldflags=-s -w', '-o', program, source], {
    env: { ...process.env, ...GO_ENVIRONMENT },
  })
  return program
}
