import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { BACKUP, readFixture } from '../../releases/format-0/fixtures.js'
import { Served } from '../../unit/client/served.js'

const MAIN = fileURLToPath(new URL('../../../src/cli/main.js', import.meta.url))
const lockkeeper = async (...args) => (await promisify(execFile)(process.execPath, [MAIN, ...args])).stdout
const { names, sessions } = readFixture('cluster').acknowledged

/** `now` has a value of the same type for every field of `old`. */
function assertHasFields(now, old, path = '') {
  assert.equal(typeof now, typeof old, path)
  if (typeof old === 'object')
    for (const key of Object.keys(old)) assertHasFields(now[key], old[key], `${path}.${key}`)
}

describe('a program written against format 0', () => {
  const served = new Served()

  it('finds the fields of handles and sessions, and releases with restMs', async () => {
    const keeper = await served.connect()
    const permits = await keeper.semaphore('pool', { capacity: 4 }).acquire({ permits: 2 })
    assert.deepEqual(permits.seats, [0, 1])
    assert.ok(permits.expiresInMs > 0 && keeper.session.expiresInMs > 0)
    await permits.release({ restMs: 60_000 })
    const { restMs, cooldownLeftMs } = await keeper.get('pool')
    assert.ok(restMs > 0 && restMs === cooldownLeftMs)
    await assert.rejects(permits.release({ restMs: 1, rest: 1 }), /unknown option 'rest'/)
  })

  it('finds every field that its version had in names, claims, sessions and the status', async () => {
    const keeper = await served.connect()
    await keeper.semaphore('b/pool', { capacity: 4 }).acquire({ permits: 2 })
    await keeper.once('b/charge', () => 1, { ttl: '1h' })
    await keeper.suspend('b/paused', { forMs: 60_000 })
    await keeper.lock('b/stolen')
    await keeper.lock('b/stolen', { steal: true })
    for (const name of ['b/pool', 'b/charge', 'b/paused', 'b/stolen'])
      assertHasFields(
        await keeper.get(name),
        names.find((old) => old.name === name),
        name,
      )
    const { holding, waiting, joined, holders } = await keeper.get('b/pool')
    assert.deepEqual(
      [holding, waiting, joined, holders[0].session, holders[0].holds],
      [1, 0, 0, keeper.session.id, 1],
    )
    assertHasFields((await keeper.sessions().next()).value, sessions[0])
    const status = await keeper.status()
    assert.deepEqual(
      [status.topology.leader, status.sessions, status.names],
      [1, status.sessionCount, status.nameCount],
    )
  })

  it('finds the command "queue", the variable LOCKKEEPER_SEATS, and the fields of --json', async () => {
    const keeper = await served.connect()
    const connect = ['--connect', keeper.session.address]
    await keeper.group('workers').join('one')
    const { session, data } = JSON.parse(await lockkeeper('queue', 'list', 'workers', '--json', ...connect))
    assert.deepEqual([session, data], [keeper.session.id, 'one'])
    assert.equal(JSON.parse(await lockkeeper('members', '--json', ...connect)).leader, 1)
    assert.equal(
      await lockkeeper('lock', 'licence', '--of', '2', ...connect, '--', 'printenv', 'LOCKKEEPER_SEATS'),
      '0\n',
    )
  })

  it('is refused a restore whose tokens would not exceed --tokens-after', async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'lockkeeper-format-0-'))
    t.after(() => rmSync(directory, { recursive: true }))
    const nodes = [{ id: 1, peer: '127.0.0.1:1', client: '127.0.0.1:2', data: join(directory, 'data') }]
    writeFileSync(join(directory, 'new.yaml'), JSON.stringify({ cluster: { id: 'new' }, nodes }))
    const restore = [
      'restore',
      BACKUP,
      '--config',
      join(directory, 'new.yaml'),
      '--node',
      '1',
      '--tokens-after',
    ]
    await assert.rejects(lockkeeper(...restore, String(2 ** 52)), { code: 78 })
  })
})
