// runner: soak

import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { emptyFolder, NO_TOOLS, shell } from '../clients/tools.js'
import { needsCommit, PREVIOUS } from '../cluster/harness/released-build.js'
import { needsLinux } from '../needs.js'
import { effort } from '../soak.js'
import { judge } from './judge.js'
import type { RecordedHold } from './workers.js'

describe('Porcupine', { skip: NO_TOOLS || needsLinux('/proc') || needsCommit(PREVIOUS.commit) }, () => {
  let holds: RecordedHold[]

  it('accepts what five libraries see of a cluster with every kind of fault', async (t) => {
    const output = await shell(
      `node dist/test/chaos/main.js ${effort('--seed 1', '--nodes 5 --minutes 2')}`,
      {},
      '.',
    )
    t.diagnostic(output)
    assert.match(output, /nothing is left held\.\nPorcupine has judged \d+ holds: Ok\n$/)
    holds = JSON.parse(readFileSync(join(/go to (.*)/.exec(output)![1]!, 'history.json'), 'utf8'))
  })

  const PLANTED: Record<string, (first: RecordedHold, next: RecordedHold) => Partial<RecordedHold>> = {
    'a double grant': ({ granted }) => ({ asked: granted + 1, granted: granted + 2 }),
    'a repeated token': ({ token }) => ({ token }),
    'a token that another name has had': ({ token }) => ({ token, name: 'another' }),
  }
  for (const [what, plant] of Object.entries(PLANTED))
    it(`rejects that history with ${what}, and saves its picture`, async () => {
      const [first, next] = holds.filter(({ name, held, granted }) => name === 'chaos/a' && held > granted)
      const planted = holds.map((hold) => (hold === next ? { ...next, ...plant(first, next) } : hold))
      const folder = emptyFolder()
      await assert.rejects(judge(planted, folder), /holds: Illegal/)
      assert.ok(existsSync(join(folder, 'picture.html')))
    })

  it('does not pass a history that it has no time to check', async () => {
    const atOnce = Array.from({ length: 60 }, (_, k) => ({ ...holds[0]!, name: `${k}`, token: 60 - k }))
    await assert.rejects(judge(atOnce, emptyFolder(), '50ms'), /holds: Unknown/)
  })

  it('has a model that passes the linters of Go', async () => {
    assert.equal(await shell('gofmt -d .; go vet .; staticcheck .', {}, 'test/chaos/judge'), '')
  })
})
