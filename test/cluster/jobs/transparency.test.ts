// runner: full-only

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, describe, it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { needs, needsLinux } from '../../support/needs.js'
import { LOCKKEEPER, Terminal } from '../../unit/cli/terminal.js'
import { transparencySuite } from './transparency-suite.js'

transparencySuite(LOCKKEEPER)

/** The wrapper takes the place of "@". */
const DIFFERENCES: Record<string, [script: string, alone: string, wrapped: string]> = {
  'process group': [`@ sh -c 'kill -0 -$$ 2>&- && echo own || echo shared'`, 'shared', 'own'],
  'death by a signal': [`echo | xargs @ sh -c 'kill $$' 2>/dev/null; echo $?`, '125', '123'],
  'ignored signals': [`trap '' USR2; @ sh -c 'kill -USR2 $$'; echo $?`, '0', '140'],
  'open files': [`ulimit -n 500; ulimit -Sn 400; @ sh -c 'ulimit -Sn'`, '400', '500'],
  'closed descriptors': ['@ readlink /proc/self/fd/0 <&-', '', '/dev/null'],
  'invalid UTF-8': [`@ printf %s "$(printf '\\377')" | od -An -tx1`, 'ff', 'ef bf bd'],
  terminal: [`@ sh -c 'true </dev/tty && echo yes || echo no' 2>/dev/null`, 'yes', 'no'],
  'output of `once`': ['@ test -p /dev/stdout; echo $?', '1', '0'],
  'stored output': ['for k in 1 2; do @ seq 9999 >long.txt 2>/dev/null; echo -n $?; done', '00', '073'],
}

describe('a job under a lock', { skip: needsLinux('/proc') || needs('script'), concurrency: 2 }, () => {
  let cluster: LocalCluster
  before(async () => {
    cluster = await LocalCluster.start({ nodes: 1 })
    process.env.LOCKKEEPER_ADDRESSES = cluster.addresses
  })
  after(() => cluster.stop())

  async function outputOf(script: string): Promise<string> {
    using terminal = new Terminal(`cd '${cluster.directory}'; ${script}; echo END`)
    return (await terminal.shows(/^(.*)END/s))[1]!.trim()
  }

  it('has the differences that the manual lists', () => {
    const section = readFileSync('docs/use/scripts.md', 'utf8').split('\n## How a job differs')[1]!
    const subjects = [...section.matchAll(/^\| (.*?) +\|/gm)].map(([, subject]) => subject)
    assert.deepEqual(subjects.slice(2), Object.keys(DIFFERENCES))
  })

  for (const [k, [subject, [script, alone, wrapped]]] of Object.entries(DIFFERENCES).entries())
    it(`differs in this: ${subject}`, async () => {
      const verb = subject.includes('output') ? 'once' : 'lock'
      assert.equal(await outputOf(script.replace('@', '')), alone)
      assert.equal(await outputOf(script.replace('@', `${LOCKKEEPER} ${verb} job${k} --`)), wrapped)
    })

  it('is not repeated by `once` because its output could not be written', async () => {
    const once = `${LOCKKEEPER} once full -- sh -c 'echo ran >&2; echo receipt'`
    assert.match(
      await outputOf(`${once} >/dev/full; echo $?; ${once}`),
      /^ran\n.*has run.*ENOSPC.*\n70\nreceipt$/,
    )
  })

  it('is recorded by `once` while its reader does not read, and loses no output', async () => {
    const once = `${LOCKKEEPER} once slow -- sh -c ': >started; head -c 120000 /dev/zero'`
    const reader = `until [ -e started ]; do sleep 0.05; done; ${once} 2>/dev/null; tr -cd '\\0' | wc -c`
    assert.equal(await outputOf(`${once} 2>/dev/null | { ${reader}; }`), '120000')
  })
})
