import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import type { Command } from 'commander'
import { reportError } from '../../../src/cli/errors.js'
import { createProgram } from '../../../src/cli/program.js'

/** Parses a command line, and returns the job that it would run. */
async function parse(t: TestContext, line: string) {
  const args = line.split(' ')
  const result = { code: 0, job: undefined, stderr: '' }
  const prepare = (command: Command): void => {
    command.configureOutput({ writeOut: () => undefined }).commands.forEach(prepare)
    if (command.commands.length === 0)
      command.action(() => {
        result.job = command.processedArgs.at(-1).join(' ')
      })
  }
  const program = createProgram(args)
  prepare(program)
  const write = t.mock.method(process.stderr, 'write', (text) => (result.stderr += text))
  await program.parseAsync(args, { from: 'user' }).catch((error) => (result.code = reportError(error)))
  write.mock.restore()
  return result
}

for (const start of ['lock a', 'once a', 'elect a me', 'group join a', '--connect 127.0.0.1:1 group join a'])
  describe(`lockkeeper ${start}`, () => {
    it('refuses what may be an option of the job, and names the remedy', async (t) => {
      for (const rest of [
        'dump -h db1',
        'dump --help',
        'dump -V',
        'dump -psecret',
        'dump --label x shop',
        'dump --ttl=5s shop',
        'dump shop --ttl 5s',
        'dump -h -- shop',
        '-h -- dump',
        '--ttl 5s dump -h',
      ]) {
        const { code, job, stderr } = await parse(t, `${start} ${rest}`)
        assert.deepEqual([code, job], [64, undefined], rest)
        assert.match(stderr, /nothing was started.*"--"/)
        assert.doesNotMatch(stderr, /secret/)
      }
    })

    it('accepts what is unambiguous', async (t) => {
      for (const [rest, job] of [
        ['--label -h dump -1 -', 'dump -1 -'],
        ['--ttl=5s -- dump -h --ttl --', 'dump -h --ttl --'],
        ['--ttl 5s --help', undefined],
      ])
        assert.deepEqual(await parse(t, `${start} ${rest}`), { code: 0, job, stderr: '' })
    })
  })

it('says what to write for the options of flock', async (t) => {
  const hints = {
    '-n a job': /--wait 0/,
    '-w 30 a job': /--wait 30s/,
    'a -c job': /-- sh -c/,
    'a --nonblock -- job': /--wait 0/,
  }
  for (const [line, hint] of Object.entries(hints)) {
    const { code, stderr } = await parse(t, `lock ${line}`)
    assert.equal(code, 64)
    assert.match(stderr, hint)
  }
})
