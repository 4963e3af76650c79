import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { emptyFolder, NO_TOOLS, shell } from '../clients/tools.js'
import { GO_ENVIRONMENT, NO_GO } from '../compatibility/etcd/programs.js'
import { fullTest } from '../support/full-run.js'
import { needsCommit, PREVIOUS } from '../support/harness/released-build.js'
import { NO_STRACE } from '../support/harness/strace.js'
import { needsLinux } from '../support/needs.js'
import { judge } from './judge.js'
import { judgeLedger, OnceLedger } from './once-ledger.js'
import { PRODUCT_BUGS, withBug } from './planted-bugs.js'
import type { RecordedHold } from './workers.js'

const ACCEPTED = /nothing is left held\.\nThe ledger .*\nPorcupine has judged \d+ holds: Ok\n$/

const chaos = (options: string) => shell(`node dist/test/chaos/main.js ${options}`, {}, '.')

describe('Porcupine', {
  skip: NO_TOOLS || NO_GO || needsLinux('/proc') || NO_STRACE || needsCommit(PREVIOUS.commit),
}, () => {
  let holds: RecordedHold[]

  it('accepts what seven libraries see of a cluster with every kind of fault', async (t) => {
    const output = await chaos('--seed 1')
    t.diagnostic(output)
    assert.match(output, ACCEPTED)
    holds = JSON.parse(readFileSync(join(/go to (.*)/.exec(output)![1]!, 'history.json'), 'utf8'))
  })

  fullTest('accepts what they see of five nodes, with a new seed', async (t) => {
    const output = await chaos('--nodes 5 --minutes 2')
    t.diagnostic(output)
    assert.match(output, ACCEPTED)
  })

  const PLANTED: Record<string, (first: RecordedHold, next: RecordedHold) => Partial<RecordedHold>> = {
    'a double grant': ({ granted }) => ({ asked: granted + 1, granted: granted + 2 }),
    'a repeated token': ({ token }) => ({ token }),
    'a token that another name has had': ({ token }) => ({ token, name: 'another' }),
  }
  for (const [what, plant] of Object.entries(PLANTED))
    it(`rejects that history with ${what}, and saves its picture`, async () => {
      const [first, next] = holds.filter(
        ({ name, held, granted, permits, isRevision }) =>
          !isRevision && name === 'chaos/a' && permits > 1 && held > granted,
      )
      const planted = holds.map((hold) => (hold === next ? { ...next, ...plant(first, next) } : hold))
      const folder = emptyFolder()
      await assert.rejects(judge(planted, folder), /holds: Illegal/)
      assert.ok(existsSync(join(folder, 'picture.html')))
    })

  for (const [bug, { finding }] of Object.entries(PRODUCT_BUGS)) {
    it(`has a place in the bundles for the bug ${bug}`, () =>
      assert.doesNotThrow(() => withBug('dist/programs', bug)))
    fullTest(`rejects nodes with the bug ${bug}`, () => assert.rejects(chaos(`--plant ${bug}`), finding))
  }

  it('does not pass a history that it has no time to check', async () => {
    const atOnce = Array.from({ length: 60 }, (_, k) => ({
      ...holds[0]!,
      isRevision: false,
      name: `${k}`,
      token: 60 - k,
    }))
    await assert.rejects(judge(atOnce, emptyFolder(), '50ms'), /holds: Unknown/)
  })

  it('has a model and a driver that pass the linters of Go', async () => {
    assert.equal(await shell('gofmt -d .; go vet .; staticcheck .', {}, 'test/chaos/judge'), '')
    const driver = 'f=mutex-driver.go; gofmt -d $f; go vet $f'
    assert.equal(await shell(driver, GO_ENVIRONMENT, 'test/compatibility/etcd/programs'), '')
  })
})

it('rejects a ledger with a second effect, a wrong result or a wrong outcome', () => {
  const first = { id: 1, key: 'k', effects: 1, result: 1 }
  const replay = { id: 2, key: 'k', effects: 0, result: 1 }
  assert.match(judgeLedger([replay, first]), /1 effects and 1 replays/)
  assert.throws(() => judgeLedger([first, { ...replay, effects: 1 }]), /twice/)
  assert.throws(() => judgeLedger([first, { ...replay, result: 2 }]), /did not return/)
  assert.throws(() => judgeLedger([{ ...first, outcome: 'not done' }]), /reported as not done/)
})

it('judges the ledger while calls are in progress', async () => {
  const ledger = new OnceLedger(() => 0)
  const events: string[] = []
  const call = () => Object.assign(Promise.resolve(1), { cancel: () => undefined })
  const ended = ledger.call({ events, call } as never)
  const replay = { id: 2, key: ledger.calls[0]!.key, effects: 0, result: 1 }
  assert.match(judgeLedger([...ledger.calls, replay]), /0 effects and 1 replays/)
  assert.throws(() => judgeLedger([...ledger.calls, { ...replay, result: 3 }]), /did not return/)
  events.push('working')
  assert.throws(() => judgeLedger([...ledger.calls, { ...replay, effects: 1, result: 2 }]), /twice/)
  await ended
  assert.match(judgeLedger([...ledger.calls, replay]), /1 effects and 1 replays in 2 calls/)
})
