import assert from 'node:assert/strict'
import { Program, type ProgramOptions } from '../support/harness/program.js'

const RUN_MS_MAX = 240_000

/** Resolves with the output of a program. Rejects, with all its output, unless it succeeds. */
export async function run([command, ...args]: readonly string[], options?: ProgramOptions): Promise<string> {
  await using program = new Program(command!, args, options)
  const { code, stdout, stderr } = await program.ended(RUN_MS_MAX)
  assert.equal(code, 0, `${command} ${args.join(' ')}\n${stdout}${stderr}`)
  return stdout
}
