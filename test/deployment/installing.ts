import assert from 'node:assert/strict'
import { cpSync, existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Program, type ProgramOptions } from '../cluster/harness/program.js'

const RUN_MS_MAX = 240_000

/** Resolves with the output of a program. Rejects, with all its output, unless it succeeds. */
export async function run([command, ...args]: readonly string[], options?: ProgramOptions): Promise<string> {
  await using program = new Program(command!, args, options)
  const { code, stdout, stderr } = await program.ended(RUN_MS_MAX)
  assert.equal(code, 0, `${command} ${args.join(' ')}\n${stdout}${stderr}`)
  return stdout
}

/** Puts into `directory` what `npm ci --omit=dev` would, without a registry. */
export function copyRuntimeModules(directory: string): void {
  const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8'))
  for (const [path, { dev, devOptional }] of Object.entries<{ dev?: true; devOptional?: true }>(packages))
    if (!dev && !devOptional && existsSync(path)) cpSync(path, join(directory, path), { recursive: true })
}
