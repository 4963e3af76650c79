import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { postgresGuard } from '../../src/client/guards/index.js'
import { NO_POSTGRES } from '../compatibility/guards/database-server.js'
import { CounterDatabase } from './counters.js'
import { ClientDriver, connectAll, LANGUAGES, scenario } from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS } from './tools.js'

const STALE = { kind: 'lost', outcome: 'not done', message: /later holder/ }

describe('the SQL guard of every client', { skip: NO_TOOLS || NO_POSTGRES }, () => {
  const node = new ProxiedNode()
  const counters = new CounterDatabase()

  scenario('refuses the write of a frozen holder after one in another language', async (language, name) => {
    const row = await counters.create(name)
    await using next = await ClientDriver.connect(
      LANGUAGES.at(LANGUAGES.indexOf(language) - 1)!,
      node.address,
    )
    await using frozen = await ClientDriver.connect(language, node.address, { ttlMs: 8_000 })
    const old = await frozen.call('lock', { name })
    const late = frozen.call('increment', { ...row, token: old, pauses: true })
    await frozen.event(/working/)
    frozen.signal('SIGSTOP')
    const token = await next.call('lock', { name })
    for (const _ of [1, 2]) await next.call('increment', { ...row, token })
    const state = frozen.call('state', { token: old })
    frozen.signal('SIGCONT')
    assert.equal(await state, 'lost')
    await frozen.call('proceed', {})
    await assert.rejects(late, STALE)
    assert.equal(await counters.read(name), 2)
  })

  scenario('fences each permit, apart from a lock of the same name', async (language, name) => {
    const row = await counters.create(name)
    await using client = await ClientDriver.connect(language, node.address)
    const first = await client.call('permits', { name, permits: 1, capacity: 2 })
    const second = await client.call('permits', { name, permits: 1, capacity: 2 })
    const lock = await client.call('lock', { name: `${name}#0`, also: [`${name}/b`] })
    for (const token of [lock, second, first]) await client.call('increment', { ...row, token })

    await postgresGuard(counters.pool).raise({ names: [name], permitNumbers: [0], token: lock + 1 })
    await assert.rejects(client.call('increment', { ...row, token: first }), STALE)
    await client.call('increment', { ...row, token: lock })
    // A client of release 0.1 knows only this row.
    await counters.pool.query('update lockkeeper_fences set token = $1 where name = $2', [
      lock + 2,
      `${name}#1`,
    ])
    await assert.rejects(client.call('increment', { ...row, token: second }), STALE)
    assert.equal(await counters.read(name), 4)
  })

  it('commits nothing if the work ends the transaction, or the token disappears', async () => {
    await using clients = await connectAll(node.address)
    for (const [k, client] of clients.entries()) {
      const row = await counters.create(`ending/${k}`)
      const token = await client.call('lock', { name: row.name })
      await client.call('increment', { ...row, token })
      for (const sql of [
        'commit',
        'rollback',
        'rollback; update counters set n = 7',
        'delete from lockkeeper_fences',
      ])
        await assert.rejects(client.call('increment', { ...row, token, sql }))
      assert.equal(await counters.read(row.name), 1)
    }
  })

  it('keeps once from repeating work whose commit got no reply', async () => {
    await counters.pool.query(`
      create table fatal ();
      create function disconnect() returns trigger language plpgsql as
        'begin perform pg_terminate_backend(pg_backend_pid()); perform pg_sleep(30); return null; end';
      create constraint trigger at_commit after insert on fatal initially deferred for each row execute function disconnect()`)
    await using clients = await connectAll(node.address)
    for (const [k, first] of clients.entries()) {
      const row = await counters.create(`unknown/${k}`)
      if (first.isFull)
        await assert.rejects(
          first.call('once', { ...row, strict: false, sql: 'select 1 / 0' }),
          /division by zero/,
        )
      await assert.rejects(
        first.call('once', { ...row, strict: false, sql: 'insert into fatal default values' }),
        {
          outcome: 'unknown',
        },
      )
      assert.deepEqual(first.events, first.isFull ? ['working', 'working'] : ['working'])
      for (const client of clients)
        await assert.rejects(client.call('once', row), { kind: 'no result', outcome: 'unknown' })
    }
  })
})
