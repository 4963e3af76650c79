import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { processStat } from '../../../src/cli/jobs/process-table.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { Cli, runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { type Ended, Program } from '../../support/harness/program.js'
import { needs, needsNamespaces } from '../../support/needs.js'
import { LOCKKEEPER, Terminal } from '../../unit/cli/terminal.js'

const SOON_MS = 60_000
const [CTRL_C, CTRL_Z] = ['\u0003', '\u001a']
const ASK = 'echo "asks $PPID."; read answer </dev/tty; echo "got $answer"; exit 7'
/** Shows that the caller has its terminal again. */
const ASK_AFTERWARDS = 'echo "code $?"; read answer; echo "then $answer"'

describe('lockkeeper as a process', { skip: process.platform !== 'linux' && 'needs Linux' }, () => {
  let cluster: LocalCluster
  before(async () => {
    cluster = await LocalCluster.start({ nodes: 1 })
    process.env.LOCKKEEPER_ADDRESSES = cluster.addresses
  })
  after(() => cluster.stop())

  const lock = (name: string, script: string): string =>
    `${LOCKKEEPER} lock ${name} --ttl 1h -- sh -c '${script}'`

  async function shell(script: string): Promise<Ended> {
    await using program = new Program('bash', ['-o', 'pipefail', '-c', script])
    return await program.ended()
  }

  describe('in a terminal', { skip: needs('script') }, () => {
    async function returnsTerminal(terminal: Terminal, code: number): Promise<void> {
      await terminal.shows(new RegExp(`code ${code}\n`))
      terminal.type('more\n')
      await terminal.shows(/then more/)
    }

    it('lends the terminal to the command, which Ctrl-Z does not stop', async () => {
      using terminal = new Terminal(`${lock('asks', ASK)}; ${ASK_AFTERWARDS}`)
      await terminal.shows(/asks/)
      terminal.type(CTRL_Z)
      await terminal.shows(/Ctrl-Z is ignored/)
      terminal.type('secret\n')
      await terminal.shows(/got secret/)
      await returnsTerminal(terminal, 7)
    })

    it('keeps a terminal that it could not write to from the background', async () => {
      using terminal = new Terminal(
        `stty tostop; set -m; ${lock('tostop', 'echo runs; exec sleep 100')}; echo "code $?"`,
      )
      await terminal.shows(/runs/)
      await runCli(['request-release', 'tostop'])
      await terminal.shows(/asked to release/)
      await runCli(['force-release', 'tostop'])
      await terminal.shows(/code 74/)
    })

    it('ends the command on Ctrl-C', async () => {
      const waits = `'${process.execPath}' -e 'console.log("waits"); process.stdin.resume()'`
      using terminal = new Terminal(`${LOCKKEEPER} lock interrupted -- ${waits}; ${ASK_AFTERWARDS}`)
      await terminal.shows(/waits/)
      terminal.type(CTRL_C)
      await returnsTerminal(terminal, 130)
    })

    it('ends the command when the lock is lost', async () => {
      using terminal = new Terminal(`${lock('lost', ASK)}; ${ASK_AFTERWARDS}`)
      await terminal.shows(/asks/)
      await runCli(['force-release', 'lost'])
      await returnsTerminal(terminal, 74)
    })

    it('leaves the terminal to the shell of the user when it is killed', async () => {
      // It ends only when the shell of the user has taken the terminal back.
      const back = join(cluster.directory, 'back')
      const command = `trap "" TERM; echo "pids $$ $PPID."; until [ -e ${back} ]; do sleep 0.02; done`
      const job = `sh -c 'echo "job $$."; exec "$@"' sh ${lock('killed', command)}`
      using terminal = new Terminal(`set -m; ${job}; : >${back}; read first; ${ASK_AFTERWARDS}`)
      const [, own, ...others] = await terminal.shows(/job (\d+)\.\npids (\d+) (\d+)\./)
      // It reports this request only when it is done with starting the command.
      await runCli(['request-release', 'killed'])
      await terminal.shows(/asked to release/)
      process.kill(Number(own), 'SIGKILL')
      const isGone = (pid: string): boolean => processStat(Number(pid))?.isZombie ?? true
      await eventually('the command has ended', SOON_MS, () => others.every(isGone) || undefined)
      terminal.type('first\n')
      await returnsTerminal(terminal, 0)
    })

    it('survives SIGHUP under nohup, and so does the command', async () => {
      const file = join(cluster.directory, 'nohup.out')
      // It would forward SIGHUP before SIGTERM.
      const command = 'trap "exit 3" TERM; echo $PPID; while :; do sleep 0.02; done'
      using terminal = new Terminal(`nohup ${lock('nohup', command)} >${file} 2>/dev/null; echo "code $?"`)
      const pid = await eventually(
        'the command runs',
        SOON_MS,
        () => (existsSync(file) && Number(readFileSync(file))) || undefined,
      )
      process.kill(pid, 'SIGHUP')
      process.kill(pid, 'SIGTERM')
      assert.equal((await terminal.shows(/code (\d+)\n/))[1], '3')
    })

    it('prints tables that fit 80 columns', async () => {
      using terminal = new Terminal(`${LOCKKEEPER} status; echo "code $?"`)
      await terminal.shows(/VERSION.*code 0/s)
      for (const line of terminal.text.split('\n')) assert.ok(line.length <= 80, line)
    })
  })

  it('does not wait for zombies when it is PID 1', { skip: needsNamespaces() }, async () => {
    // With this TTL, it would wait for 30 s, which is longer than `ended` does.
    const { code } = await shell(
      `exec unshare --pid --kill-child --mount-proc ${lock('init', 'sleep 60 & exit 7')}`,
    )
    assert.equal(code, 7)
  })

  it('works for a user without an entry in /etc/passwd', { skip: needsNamespaces() }, async () => {
    const withoutUsers = `unshare --mount sh -c 'mount --bind /dev/null /etc/passwd && mount --bind /dev/null /etc/nsswitch.conf; exec "$@"' sh`
    const { stdout, stderr } = await shell(
      `${withoutUsers} ${LOCKKEEPER} lock nameless -- ${LOCKKEEPER} sessions`,
    )
    assert.match(stdout, /uid 0@/, stderr)
  })

  it('does not open the debugger on SIGUSR1', async () => {
    await using cli = new Cli(['lock', 'usr1', '--', 'sh', '-c', 'trap "" USR1; echo runs; exec sleep 60'])
    await cli.line(/runs/)
    cli.signal('SIGUSR1')
    cli.signal('SIGTERM')
    assert.deepEqual(await cli.ended(), { code: 143, stdout: 'runs\n', stderr: '' })
  })

  it('fails if its output can not be written', async () => {
    for (const command of ['status', '--version']) {
      const { code, stderr } = await shell(`${LOCKKEEPER} ${command} >/dev/full`)
      assert.equal(code, 70, command)
      assert.match(stderr, /the output can't be written: ENOSPC/)
    }
  })

  it('does not report success if its reader leaves before the command has ended', async () => {
    const { code } = await shell(`${LOCKKEEPER} once endless -- yes | head -n 1`)
    assert.equal(code, 141)
  })

  it('keeps its exit code if its messages can not be written', async () => {
    assert.equal((await shell(`${LOCKKEEPER} force-release free 2>/dev/full`)).code, 75)
  })
})
