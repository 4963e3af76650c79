import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { describe, it } from 'node:test'
import { cooldownRemedy } from '../../../src/cli/printing/name.js'
import { commandFor } from '../../../src/cli/printing/shell-word.js'
import { printable } from '../../../src/cli/printing/table.js'
import { toNameInfo } from '../../../src/client/reading/info.js'
import { PLAIN_NAME_STATE } from '../service/plain.js'

const FAMILY = '👩\u200d👩\u200d👧'
const INVISIBLE = [
  '\t',
  '\n',
  '\u00a0',
  '\u200b',
  '\u200d',
  '\u202e',
  '\u2028',
  '\u3164',
  '\ufe0f',
  '\u{e0041}',
]

/** Returns the arguments that the printed command gets from a shell. */
function argumentsOf(command: string): string[] {
  const script = `lockkeeper() { printf '%s\\0' "$@"; }; ${printable(command)}`
  return execFileSync('bash', ['--norc', '-c', script], { encoding: 'utf8', env: { LC_ALL: 'C' } })
    .split('\0')
    .slice(0, -1)
}

describe('a printed command', () => {
  it('names exactly its key', () => {
    const odd = INVISIBLE.map((char) => `it's\\ $HOME!${char}7${FAMILY}${char}`)
    for (const key of ['a  b ', "it's `id` \\u{a}", FAMILY, ...odd])
      assert.deepEqual(argumentsOf(commandFor('settle', key, '--done')), ['settle', key, '--done'])
  })

  it('shows what is invisible, and leaves an emoji as it is', () => {
    for (const char of INVISIBLE)
      assert.match(commandFor('resume', `a${char}`), /^lockkeeper resume \$'a(\\\d{3})+'$/)
    assert.equal(printable(commandFor('resume', FAMILY)), `lockkeeper resume '${FAMILY}'`)
  })

  it('does not let a name with a leading dash pass for an option', () => {
    assert.equal(commandFor('settle', '--not-done', '--done'), "lockkeeper settle --done -- '--not-done'")
    const cooling = (name: string) => cooldownRemedy(toNameInfo({ ...PLAIN_NAME_STATE, name }))
    assert.match(cooling('a'), /\(lockkeeper lock --steal 'a' -- true\)/)
    assert.equal(cooling('--and=a'), 'The cooldown ends by itself')
  })
})
