import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command } from 'commander'
import { CommanderError } from 'commander'
import { createProgram } from '../../../src/cli/program.js'

const WIDTH = 80
/** They only lead to other commands. */
const WITHOUT_EXIT_CODES = ['group', 'help']

/** What the command line prints, and the error that it ends with. */
async function run(...args: string[]): Promise<{ text: string; error: unknown }> {
  let text = ''
  const program = createProgram(args)
  const write = (part: string): void => {
    text += part
  }
  for (const command of [program, ...commandsOf(program)])
    command.configureOutput({ writeOut: write, writeErr: write, getOutHelpWidth: () => WIDTH })
  const error = await program.parseAsync(args, { from: 'user' }).catch((error: unknown) => error)
  return { text, error }
}

function commandsOf(command: Command): Command[] {
  return command.commands.flatMap((each) => [each, ...commandsOf(each)])
}

/** `members add`. */
function pathOf(command: Command): string {
  const parent = command.parent?.parent ? `${pathOf(command.parent)} ` : ''
  return `${parent}${command.name()}`
}

describe('the help', () => {
  const program = createProgram([])
  for (const command of commandsOf(program)) {
    const path = pathOf(command)
    const connects = command.options.some(({ long, hidden }) => long === '--connect' && !hidden)
    it(`of ${path} has its options, examples and exit codes, and fits 80 columns`, async () => {
      const { text, error } = await run('help', ...path.split(' '))
      assert.ok(error instanceof CommanderError && error.exitCode === 0)
      assert.match(text, new RegExp(`^Usage: lockkeeper ${path} `))
      if (path !== 'help') assert.match(text, new RegExp(`\n\nExamples:\n(  .*\n)*  lockkeeper ${path}`))
      if (!WITHOUT_EXIT_CODES.includes(path)) assert.match(text, /\n\nExit codes:\n( +\d+ {2}\S.*\n)+/)
      if (connects) assert.match(text, /\n +69 {2}no node answered.*\n(.*\n)* +73 {2}\S/)
      for (const line of text.split('\n')) assert.ok(line.length <= WIDTH, line)
      assert.equal((await run(...path.split(' '), '--help')).text, text)
    })
  }

  it('of the program lists every command, in groups', async () => {
    const { text } = await run('--help')
    for (const command of program.commands) assert.match(text, new RegExp(`^  ${command.name()} `, 'm'))
    assert.match(text, /\nRun a node:\n.*\nRun commands under a lock:\n.*\nAdminister the cluster:\n/s)
    assert.equal((await run('help')).text, text)
  })
})

describe('a mistake on the command line', () => {
  const MISTAKES: readonly (readonly [what: string, args: string, says: RegExp])[] = [
    ['a misspelt command', 'lokc a', /Did you mean lock\?/],
    ['a misspelt option', 'lock a --wiat 5s -- b', /Did you mean --wait\?/],
    [
      'a duration without a unit',
      'lock a --wait 5 -- b',
      /Use a number with a unit: 500ms, 5s, 2m, 1h or 7d/,
    ],
    ['a TTL that is too short', 'lock a --ttl 10ms -- b', /'--ttl <duration>' .* must be from 1s to 1d/],
    ['a duration of 0', 'suspend a --for 0s', /'--for <duration>' .* must be from 1ms to 31d/],
    ['an empty name', 'lock a --and  -- b', /'--and <name>' .* must not be empty/],
    ['a name that is too long', `show ${'x'.repeat(513)}`, /for argument 'name'.* at most 512 bytes/],
    ['an address without a port', 'locks --connect a:1,b', /"b" is not host:port/],
    ['a port that is too high', 'dev --port 70000', /must be a whole number from 0 to 65335/],
    ['an address of a new member', 'members add 4 a b:1', /must be host:port, for example 10\.0\.0\.4:7204/],
    ['an unknown member', 'members remove 3#x', /such as 3 or 3#1/],
    ['a missing command to run', 'lock a', /missing required argument 'command'/],
    ['a command in the place of a name', 'elect a -- echo b', /write <name> <value> before "--"/],
    ['a name in the place of the command', 'lock a b -- true', /write <name> before "--", and the command/],
    [
      'options of a lock for a semaphore',
      'lock a --of 5 --and b -- c',
      /--of .* cannot be used with .*--and/,
    ],
    ['an empty list of addresses', 'locks --connect ,', /It is empty/],
    ['an empty path', 'verify --data ', /path is empty/],
    ['an unset variable in a path', 'backup $LK_UNSET/a', /LK_UNSET is not set/],
    ['an option of clients for a node', 'dev --tls a', /This option is for clients/],
    ['a missing option', 'serve --config a.yaml', /--node <id>' not specified/],
    ['help for an unknown command', 'help members ad', /unknown command 'ad'/],
  ]
  for (const [what, args, says] of MISTAKES) {
    it(`is explained: ${what}`, async () => {
      const { text, error } = await run(...args.split(' '))
      assert.ok(error instanceof CommanderError && error.exitCode !== 0)
      assert.match(text, says)
    })
  }
})

describe('the command after --', () => {
  it('keeps its own options', () => {
    const args = ['lock', 'a', '--wait', '1s', '--', 'sh', '-c', 'true', '--connect', 'x']
    const program = createProgram(args)
    const lock = program.commands.find((command) => command.name() === 'lock')!
    lock.action(() => {})
    program.parse(args, { from: 'user' })
    assert.deepEqual(lock.args, ['a', 'sh', '-c', 'true', '--connect', 'x'])
    assert.equal(lock.opts().wait, 1_000)
  })
})
