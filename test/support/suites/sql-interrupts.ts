import assert from 'node:assert/strict'
import { outcomeOf } from '../../../src/client/index.js'
import { claim } from '../../compatibility/guards/frozen-holder.js'
import { Relay } from '../../compatibility/guards/relay.js'
import {
  SQL_LIBRARIES,
  type SqlLibrary,
  type SqlLibraryName,
} from '../../compatibility/guards/sql-libraries.js'
import { within } from '../harness/eventually.js'

const STEP_MS_MAX = 30_000
const SESSION = {
  mysql: 'select @@autocommit, @@wait_timeout, @@tx_read_only, @@in_transaction',
  postgres: `select current_setting('transaction_read_only') as a, current_setting('idle_in_transaction_session_timeout') as b,
    (select count(*) from pg_cursors where is_holdable)`,
}

/**
 * Breaks the connection at the first message of a guarded transaction, then at the second, and so on. A promise can't be cancelled, so
 * work that is aborted throws, and the second round begins there. The pool has one connection, so the next step shows a leak.
 *
 * @param stall holds the message back instead, until the guarded call has ended
 */
export async function assertSurvivesInterrupts(
  name: SqlLibraryName,
  url: string,
  stall?: (call: Promise<unknown>) => Promise<void>,
): Promise<void> {
  const isMysql = url.startsWith('mysql')
  using relay = await Relay.to(url)
  await using observer = await SQL_LIBRARIES[isMysql ? 'mysql2' : 'pg'](url)
  const library = await SQL_LIBRARIES[name](relay.url, { poolSize: 1, useTextProtocol: true })
  const guard = library.guard()
  await observer.run('create table written (id int primary key)')
  await guard.install()
  const session = () => library.run(isMysql ? SESSION.mysql : SESSION.postgres)
  const usual = await session()
  const insert = (id: number) => `insert into written values (${id})`
  const isVisible = async (id: number) =>
    (await observer.run(`select 1 from written where id = ${id}`)).length > 0

  async function interrupt(id: number, step: number, isAborted: boolean): Promise<boolean> {
    const arm = () => relay.interruptAt(step, stall && (() => stall(call)))
    if (!isAborted) arm()
    const call: Promise<string> = guard
      .transaction(claim(id), async (run) => {
        await run(insert(id))
        if (!isAborted) return
        arm()
        throw new Error('aborted')
      })
      .then(() => 'done', outcomeOf)
    const outcome = await call
    const wasInterrupted = relay.disarm()
    if (!wasInterrupted || isAborted) assert.equal(outcome, isAborted ? 'notDone' : 'done')
    const isCommitted = await isVisible(id)
    if (outcome !== 'unknown') assert.equal(isCommitted, outcome === 'done', `${outcome} at step ${step}`)
    assert.deepEqual(await session(), usual)
    await library.run(insert(-id))
    assert.ok(await isVisible(-id))
    // This waits for a transaction that is left open.
    if (outcome === 'notDone') await observer.run(insert(id))
    return wasInterrupted
  }

  let id = 0
  for (const isAborted of [false, true]) {
    let step = 0
    while (await within(`step ${step} ends`, STEP_MS_MAX, interrupt(++id, step, isAborted))) step++
    assert.ok(step >= (isAborted ? 2 : 20))
  }
  await assertKeepsConnection(library, relay, id + 1)
  // A pool that has leaked its connection never closes, which would hide the failure.
  await library[Symbol.asyncDispose]()
}

/** To close every connection would pass the sweep too. */
async function assertKeepsConnection(library: SqlLibrary, relay: Relay, token: number): Promise<void> {
  const before = relay.accepted
  await library.guard().transaction(claim(token), (run) => run('select 1'))
  await assert.rejects(library.guard().transaction(claim(token), (run) => run('select missing')))
  await library.run('select 1')
  assert.equal(relay.accepted, before)
}
