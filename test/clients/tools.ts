import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { CLIENT_TOOLS, CLIENTS, CLIENTS_ENVIRONMENT, JAVA_TOOLS } from '../../scripts/cluster/client-tools.js'
import { Program } from '../support/harness/program.js'

export const NO_TOOLS =
  ![join(CLIENT_TOOLS, 'installed'), join(JAVA_TOOLS, 'built')].every(existsSync) &&
  'needs Go, Python, a JDK and Maven'

/** With these options, Java finds the client and the test programs, and starts quickly. */
export const JAVA_OPTIONS = [
  '-Xmx64m',
  '-XX:+UseSerialGC',
  '-XX:TieredStopAtLevel=1',
  '-XX:-UsePerfData',
  '-cp',
  join(JAVA_TOOLS, 'lib/*'),
]

/** The full run installs PostgreSQL's programs in this folder. */
export const NEWEST_POSTGRES = join(CLIENT_TOOLS, '../newest-postgres/bin')

const scratch = mkdtempSync(join(tmpdir(), 'lockkeeper-clients-'))
process.once('exit', () => rmSync(scratch, { recursive: true, force: true }))

export function emptyFolder(): string {
  return mkdtempSync(join(scratch, 'folder-'))
}

/** Returns a PATH that also has the command `lockkeeper` of this checkout. */
export function pathWithCommand(): string {
  const folder = emptyFolder()
  const script = `#!/bin/sh\nexec '${process.execPath}' '${join(CLIENTS, '../dist/src/cli/main.js')}' "$@"\n`
  writeFileSync(join(folder, 'lockkeeper'), script, { mode: 0o755 })
  return `${folder}:${CLIENTS_ENVIRONMENT.PATH}`
}

/** Runs a script, which must succeed, and returns its output. */
export async function shell(script: string, env: NodeJS.ProcessEnv = {}, cwd = CLIENTS): Promise<string> {
  await using program = new Program('bash', ['-ec', script], { cwd, env: { ...CLIENTS_ENVIRONMENT, ...env } })
  const { code, stdout, stderr } = await program.ended(600_000)
  assert.equal(code, 0, `${script}\n${stdout}${stderr}`)
  return stdout
}

let javaBuild: Promise<unknown> | undefined

/** Builds the Java client again if its sources have changed. */
export function buildJava(): Promise<unknown> {
  javaBuild ??= shell('java/build')
  return javaBuild
}
