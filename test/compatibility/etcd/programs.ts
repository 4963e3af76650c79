import { execFile, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { promisify } from 'node:util'
import { needs } from '../../support/needs.js'

/** Only Debian's own Python sees the modules that Debian installs. */
export const PYTHON = '/usr/bin/python3'
/** `test/compatibility/etcd/install` fills this folder. */
const TOOLS = resolve('node_modules/.cache/etcd-clients')
export const GO_ENVIRONMENT = {
  GOMODCACHE: `${TOOLS}/modules`,
  GOCACHE: `${TOOLS}/build`,
  CGO_ENABLED: '0',
  GOFLAGS: '-modcacherw -buildvcs=false -gcflags=all=-l',
  GOPROXY: 'off',
}

export const CURRENT_ETCDCTL = `${TOOLS}/etcdctl`
export const GRPCIO_PATH = `${TOOLS}/python`
export const NO_CURRENT_CLIENTS =
  !existsSync(`${TOOLS}/installed`) && 'needs the clients of test/compatibility/etcd/install'
export const NO_GO = needs('go') || NO_CURRENT_CLIENTS

export function needsModules(...modules: readonly string[]): string | false {
  return (
    spawnSync(PYTHON, ['-c', `import ${modules}`]).status !== 0 && `needs ${modules.join(' and ')} for Python`
  )
}

export function programPath(file: string): string {
  return resolve('test/compatibility/etcd/programs', file)
}

/** Resolves with the path of the program, which is in `directory`. */
export async function buildGo(source: string, directory: string): Promise<string> {
  const program = resolve(directory, source.replace(/.*\/|\.go$/g, ''))
  await promisify(execFile)('go', ['build', '-ldflags=-s -w', '-o', program, source], {
    cwd: programPath('.'),
    env: { ...process.env, ...GO_ENVIRONMENT },
  })
  return program
}
