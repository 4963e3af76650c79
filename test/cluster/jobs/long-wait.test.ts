// runner: full-only
import assert from 'node:assert/strict'
import { it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { Cli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'

it('a command that waits long says why, unless it is quiet, a standby or within its --wait', async (t) => {
  const cluster = await LocalCluster.start({ nodes: 1 })
  t.after(() => cluster.stop())
  await using keeper = await connect(cluster.addresses, { label: 'the-holder' })
  const held = await keeper.election('busy').campaign('first')
  const waiter = (line: string) =>
    new Cli([...line.split(' '), '--ttl', '3s', '--connect', cluster.addresses, '--', 'true'])
  await using quiet = waiter('lock busy --quiet')
  await using standby = waiter('elect busy second')
  await using limited = waiter('lock busy --wait 10m')
  await eventually('all wait', 30_000, async () => (await keeper.get('busy')).waiters[2])
  await using loud = waiter('lock busy')
  await using tooShort = waiter('lock busy --wait 5s')
  const report = /^lockkeeper: still waiting for "busy" after .*: held by .*the-holder/
  await eventually('it says why', 30_000, () => report.exec(loud.stderr) ?? undefined)
  const { code, stderr } = await tooShort.ended()
  assert.equal(code, 75)
  assert.match(stderr, /^lockkeeper: "busy" was not granted within .* held by .*the-holder.*\n$/)
  await held.release()
  const ended = await Promise.all([quiet, standby, limited, loud].map((each) => each.ended()))
  assert.deepEqual(
    ended.map(({ code, stderr }) => [code, stderr !== '']),
    [
      [0, false],
      [0, false],
      [0, false],
      [0, true],
    ],
  )
})

it('a quiet command that does not wait prints nothing if, and only if, the name is taken', async () => {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  await using keeper = await connect(cluster.addresses)
  await keeper.lock('held')
  await (await keeper.lock('done', { minHoldMs: 3_600_000 })).release()
  await keeper.lock('closed')
  await keeper.suspend('closed')
  const cases = [
    ['lock held --wait 0 --quiet -- true', 75, /^$/],
    ['lock done --and free --wait 0 --quiet -- true', 75, /^$/],
    ['lock held --or done --quiet -- true', 75, /^$/],
    ['lock held --wait 0 -- true', 75, /has been held by/],
    ['lock held --wait 1ms --quiet -- true', 75, /has been held by/],
    ['lock held --and closed --wait 0 --quiet -- true', 75, /"closed" is suspended/],
    ['lock free --wait 0 --quiet -- source profile', 127, /not given to a shell.* sh -c/],
  ] as const
  for (const [line, expectedCode, expected] of cases) {
    await using cli = new Cli(['--connect', cluster.addresses, ...line.split(' ')])
    const { code, stderr } = await cli.ended()
    assert.equal(code, expectedCode, `${line}: ${stderr}`)
    assert.match(stderr, expected, line)
  }
})
