import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { loadCrontab } from '../../../src/cli/crontab/crontab.js'
import { settingOf } from '../../../src/cli/crontab/job-setting.js'
import { EXIT } from '../../../src/cli/exit-codes.js'
import { fullTest } from '../../support/full-run.js'
import { Cli, runCli } from '../../support/harness/cli.js'
import { blocksOf } from '../../support/pages.js'
import { CrontabFolder } from './crontab-folder.js'

const HEAD = 'CRON_TZ=Europe/Berlin\n# lockkeeper: a\n'

function load(text: string | Buffer) {
  using folder = new CrontabFolder(text)
  const { jobs, notices } = loadCrontab(folder.file)
  return { jobs, notices }
}

const jobOf = (line: string) => load(HEAD + line).jobs[0]!

describe('a crontab', () => {
  it('gives each job the variables and the zone above it, and the options of its comment', () => {
    const text = `CRON_TZ=UTC
      A = two words # and no comment\t
      'B C'=" padded "
      # lockkeeper: first --max-hold 2h --at-least=5m --kill-after 1s --signal-all --leave-running
      # This comment is the user's.
      @daily\tone
      A=$HOME
      CRON_TZ="Asia/Tokyo"
      #Lockkeeper:second
      5 4 * jan-mar sun two # three`
    const [first, second] = load(text).jobs
    assert.deepEqual(first, {
      name: 'first',
      flags: { maxHold: 7_200_000, atLeast: 300_000, killAfter: 1_000, signalAll: true, leaveRunning: true },
      cron: '0 0 * * *',
      command: 'one',
      input: '',
      line: 6,
      timeZone: 'UTC',
      variables: { CRON_TZ: 'UTC', A: 'two words # and no comment', 'B C': ' padded ' },
    })
    assert.deepEqual(
      [second!.name, second!.flags, second!.command, second!.timeZone, second!.variables.A],
      ['second', {}, 'two # three', 'Asia/Tokyo', '$HOME'],
    )
    assert.deepEqual(load(`\ufeff${text.replaceAll('\n', '\r\n')}\r\n`), load(text))
  })

  for (const name of ['LOCKKEEPER_TLS', 'LOCKKEEPER_AUTH_TOKEN_FILE'])
    it(`lets a job find a relative ${name} of the service, unless the file sets another`, (test) => {
      test.mock.property(process, 'env', { ...process.env, [name]: 'secret' })
      assert.equal(settingOf(jobOf('@daily true')).variables[name], join(process.cwd(), 'secret'))
      assert.equal(settingOf(jobOf(`${name}=own\n@daily true`)).variables[name], 'own')
    })

  it('ends a command at its first %, and has the rest as its input', () => {
    for (const [written, command, input] of [
      [String.raw`date +\%F \n`, String.raw`date +%F \n`, ''],
      [String.raw`mail joe%Joe,%%100\% done%`, 'mail joe', 'Joe,\n\n100% done\n'],
      [String.raw`echo \\%text`, String.raw`echo \\`, 'text\n'],
      ['A=1 env', 'A=1 env', ''],
    ]) {
      const job = jobOf(`* * * * * ${written}`)
      assert.deepEqual([job.command, job.input], [command, input])
    }
  })

  it('keeps the meaning that cron gives to a field that begins with *', () => {
    for (const [written, sent] of [
      ['0 0 */2 * 1', '0 0 */2 * +1'],
      ['0 0 1-7 * */7', '0 0 1-7 * +*/7'],
      ['0 0 1,15 * 1', '0 0 1,15 * 1'],
      ['0 0 */2 * *', '0 0 */2 * *'],
      ['30 2-10/4 * * *', '30 2,6,10 * * *'],
      ['*/30 2-10/4 * * *', '*/30 2-10/4 * * *'],
    ])
      assert.equal(jobOf(`${written} true`).cron, sent)
  })

  it('gets one notice for MAILTO, and one for the name of a job that is commented out', () => {
    const { notices } = load(`MAILTO=a\nMAILTO=b\n# lockkeeper: old\n#@daily old\n${HEAD}@daily true`)
    assert.equal(notices.length, 2)
    assert.match(notices[0]!, /^line 1: MAILTO has no effect/)
    assert.equal(notices[1], 'line 3: no job follows the name "old"')
  })

  it('is refused if it has no job, or is not UTF-8', () => {
    assert.throws(() => load('# nothing\n'), /has no job/)
    assert.throws(() => load(Buffer.from(`${HEAD}@daily true`, 'utf16le')), /save it as UTF-8/)
  })
})

describe('lockkeeper schedule --file', () => {
  it('lists every mistake with its line and its remedy, and starts nothing', async () => {
    const lines: (readonly [string, RegExp?])[] = [
      ['# lockkeeper: a'],
      ['* * * * * true', /no time zone; .*CRON_TZ=/],
      ['CRON_TZ=EST', /America\/New_York/],
      ['CRON_TZ=UTC'],
      ['* * * * * true', /no name; put a line "# lockkeeper: NAME"/],
      ['# lockkeeper: a'],
      ['* * * * * true', /line 2 is named "a" too/],
      ['@reboot true', /leave this line in the crontab of cron/],
      ['# lockkeeper: b --ttl 5s', /unknown option '--ttl'; .*--max-hold/],
      ['61 * * * * true', /'61' in the minute; give/],
      ['# lockkeeper: c --max-hold 5', /with a unit/],
      ['* * * * * * true', /sixth time field/],
      ['# lockkeeper: two words', /too many arguments/],
      ['* * * * *', /command is missing/],
      ['@every 5m true', /write five time fields, or run it with "lockkeeper schedule NAME --every/],
      ['export A=1', /NAME=value/],
      ['A="open', /matching one/],
    ]
    using folder = new CrontabFolder(lines.map(([text]) => text).join('\n'))
    const { code, stdout, stderr } = await runCli(['schedule', '--file', folder.file])
    assert.deepEqual([code, stdout], [EXIT.usage, ''])
    const [head, ...listed] = stderr.trimEnd().split('\n')
    assert.match(head!, /is invalid, so nothing was started/)
    for (const [k, [, problem]] of lines.entries())
      if (problem !== undefined)
        assert.match(listed.shift()!, RegExp(`^  line ${k + 1}: .*${problem.source}`))
    assert.deepEqual(listed, [])
  })

  it('with --check prints the next times, and warns of commands that cannot run without running any', async () => {
    const fine = ['cd /; x', 'A=1 x', '(x)', '/bin/sh', '"$SHELL" x', '$(touch ran)', 'touch ran']
    const doubtful = ['www-data php', '$HOME/jobs.crontab', 'lockkeeper schedule job9 --at-least 1h -- x']
    const jobs = [...fine, ...doubtful].map((command, k) => `# lockkeeper: job${k}\n0 2 29 2 * ${command}`)
    using folder = new CrontabFolder(['CRON_TZ=Asia/Kolkata', ...jobs].join('\n'))
    await using cli = new Cli(['schedule', '--file', folder.file, '--check'], { HOME: folder.home })
    const { code, stdout, stderr } = await cli.ended()
    assert.equal(code, 0)
    assert.match(
      stdout,
      /^job0: 0 2 29 2 \* in Asia\/Kolkata\n {2}command {2}cd \/; x\n( {2}(next|then) +\w{3} \d{4}-02-29 02:00 \+05:30\n){3}job1/,
    )
    const warnings = stderr.trimEnd().split('\n')
    assert.equal(warnings.length, doubtful.length, stderr)
    assert.match(warnings[0]!, /line 17: www-data is not a program.*system crontab/)
    assert.match(warnings[1]!, /line 19: .*permissions/)
    assert.match(warnings[2]!, /line 21: .*remove "lockkeeper schedule/)
    assert.equal(existsSync(join(folder.home, 'ran')), false)
  })

  it('accepts the crontab of the manual', () => {
    const [block] = blocksOf('docs/use/scripts.md', { heading: 'Run a crontab on several hosts' })
    assert.deepEqual(
      load(block!.code).jobs.map(({ name }) => name),
      ['payout', 'dump'],
    )
  })

  it('accepts the crontab of the README', () => {
    const heading = 'Charge a card once, and schedule a job'
    const [block] = blocksOf('README.md', { heading, language: 'text' })
    assert.deepEqual(
      load(block!.code).jobs.map(({ name }) => name),
      ['payout'],
    )
  })

  fullTest('refuses arguments that the file replaces, and a file that is missing', async () => {
    for (const [args, code, text] of [
      [['--file', 'x', 'a', '--', 'true'], EXIT.usage, /takes no name/],
      [['--file', 'x', '--max-hold', '1h'], EXIT.usage, /cannot be used with/],
      [['--check', 'a', '--', 'true'], EXIT.usage, /--check needs --file/],
      [['a', '--every', '1h'], EXIT.usage, /missing required argument 'command'/],
      [['--file', '/no/such/file'], EXIT.noInput, /cannot read/],
    ] as const) {
      const ended = await runCli(['schedule', ...args])
      assert.equal(ended.code, code)
      assert.match(ended.stderr, text)
    }
  })
})
