import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { Program } from '../../support/harness/program.js'
import { needs, needsLinux } from '../../support/needs.js'
import { Terminal } from '../../unit/cli/terminal.js'

const WRAPPERS = ['lock NAME', 'elect NAME me', 'once NAME', 'group join NAME']
const PROBE = resolve('test/cluster/jobs/probe.sh')
const CALLER = String.raw`
umask 027
exported() { echo works; }
export -f exported
export PROBE_REPORT=report npm_config_update_notifier=false npm_config_cache=cache npm_config_color=false
env TF_VAR_db-name=staging spring.profiles=a 'with space=$HOME "x"' 7=seven EMPTY= LINES_2=$'a\nb' größe=1 IFS=: PWD=/gone \
  LARGE="$(printf %070000d 0)" self=1 name=2 code=3 \
  "$@" <(echo substituted) '' 'a b' '*' --help -- $'\n' 3<input 9<input 12< <(echo piped) 5>>log
echo "code $?."`

/** Compares what the probe observes alone and under each wrapper. `lockkeeper` is the command, quoted for a shell. */
export function transparencySuite(lockkeeper: string): void {
  const skip = needsLinux('/proc') || needs('script')
  describe('a job observes the same as it does alone', { skip, concurrency: 2 }, () => {
    let cluster: LocalCluster
    let names = 0
    before(async () => {
      cluster = await LocalCluster.start({ nodes: 1 })
    })
    after(() => cluster.stop())

    const wrap = (wrapper: string): string =>
      `${lockkeeper} ${wrapper.replace('NAME', `job${++names}`)} --ttl 1m --connect ${cluster.addresses} --`
    const PARENTS: Record<string, (isAlone: boolean) => string> = {
      directly: () => './a=b',
      'below sh -c': () => `sh -c '"$@"; exit $?' sh ./a=b`,
      'below npm start': () => 'npm start --silent --',
      'below timeout': () => 'timeout --foreground 1m ./a=b',
      'below a second lock': (isAlone) => `${isAlone ? '' : wrap('lock NAME')} ./a=b`,
    }

    for (const hasTerminal of [false, true])
      for (const [where, job] of Object.entries(PARENTS))
        it(`${where}, ${hasTerminal ? 'with' : 'without'} a terminal`, async () => {
          const folder = prepare(cluster.directory)
          const alone = await observe(folder, job(true), hasTerminal)
          assert.match(alone.join('\n'), /umask 0027.*binary.*code 143/s)
          for (const wrapper of WRAPPERS) {
            // See "output of `once`" and "terminal" in the list of differences.
            const differences = where.includes('second') ? /^(descriptor 1|terminal) / : /^descriptor 1 /
            const counts = (line: string): boolean => !(wrapper.startsWith('once') && differences.test(line))
            const wrapped = await observe(folder, `${wrap(wrapper)} ${job(false)}`, hasTerminal)
            const only = (a: string[], b: string[]) => a.filter((line) => counts(line) && !b.includes(line))
            const changes = { wrapper, lost: only(alone, wrapped), added: only(wrapped, alone) }
            assert.deepEqual(changes, { wrapper, lost: [], added: [] })
          }
        })

    it('when its reader closes the pipe', async () => {
      for (const prefix of ['', ...WRAPPERS.map(wrap)]) {
        const script = `${prefix} sh -c 'yes; echo "yes $?" >&2; exit 5' | head -n 1`
        await using shell = new Program('bash', ['-o', 'pipefail', '-c', script])
        assert.deepEqual(await shell.ended(), { code: 5, stdout: 'y\n', stderr: 'yes 141\n' }, prefix)
      }
    })
  })
}

function prepare(parent: string): string {
  const folder = mkdtempSync(join(parent, 'job-'))
  writeFileSync(join(folder, 'a=b'), readFileSync(PROBE), { mode: 0o755 })
  writeFileSync(join(folder, 'caller'), CALLER)
  writeFileSync(join(folder, 'input'), 'file ')
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ scripts: { start: './a=b' } }))
  return folder
}

/** Returns the lines of the report and of the output. */
async function observe(folder: string, command: string, hasTerminal: boolean): Promise<string[]> {
  const script = `cd '${folder}'; : >report; bash caller nice -n 1 ${command}`
  let output: string
  if (hasTerminal) {
    using terminal = new Terminal(script)
    await terminal.shows(/code \d+\.\n/)
    output = terminal.text
  } else {
    await using shell = new Program('setsid', ['--wait', 'sh', '-c', `${script} 2>&1 | cat -v`])
    output = (await shell.ended()).stdout
  }
  return (readFileSync(join(folder, 'report'), 'latin1') + output).split('\n')
}
