import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'

/** Tools keep caches in the home directory, and the user's own settings must not reach a test. */
export function isolateEnvironment(): void {
  const home = mkdtempSync(join(tmpdir(), 'lockkeeper-home-'))
  process.on('exit', () => rmSync(home, { recursive: true, force: true }))
  process.on('SIGINT', () => process.exit(130))
  for (const name of Object.keys(process.env))
    if (/^(XDG_|LOCKKEEPER_|FORCE_COLOR$)/.test(name)) delete process.env[name]
  // Node.js would parse the extra certificates at the start of every process, and tests connect only to this machine.
  Object.assign(process.env, { HOME: home, NODE_EXTRA_CA_CERTS: '' })
  // Processes then share their compiled code. That would make a coverage report less precise.
  if (!process.env.NODE_V8_COVERAGE) process.env.NODE_COMPILE_CACHE = join(home, 'compile-cache')
  // The shims of version managers need the real home directory to find Node.js. A directory that is already on the PATH
  // keeps its place: /usr/bin would hide the Go and the Python that the user has chosen.
  const path = (process.env.PATH ?? '').split(delimiter)
  if (!path.includes(dirname(process.execPath)))
    process.env.PATH = [dirname(process.execPath), ...path].join(delimiter)
}
