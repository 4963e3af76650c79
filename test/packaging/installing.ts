import assert from 'node:assert/strict'
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Program, type ProgramOptions } from '../support/harness/program.js'

const RUN_MS_MAX = 240_000

/** Resolves with the output of a program. Rejects, with all its output, unless it succeeds. */
export async function run([command, ...args]: readonly string[], options?: ProgramOptions): Promise<string> {
  await using program = new Program(command!, args, options)
  const { code, stdout, stderr } = await program.ended(RUN_MS_MAX)
  assert.equal(code, 0, `${command} ${args.join(' ')}\n${stdout}${stderr}`)
  return stdout
}

/** Commits the files of this checkout in a new folder. `LocalRegistry` packs its packages again, so their checksums are left out. */
export async function commitCheckout(folder: string): Promise<void> {
  const files = await run(['git', 'ls-files', '-z', '--cached', '--others', '--exclude-standard'])
  for (const file of files.split('\0').filter(existsSync)) cpSync(file, join(folder, file))
  const lock = readFileSync('package-lock.json', 'utf8')
  const withoutChecksums = JSON.parse(lock, (key, value) => (key === 'integrity' ? undefined : value))
  writeFileSync(join(folder, 'package-lock.json'), JSON.stringify(withoutChecksums))
  const commit = 'git -c user.name=test -c user.email=test@example.test commit -qm test'
  await run(['sh', '-c', `git init -q && git add -A && ${commit}`], { cwd: folder })
}
