import 'reflect-metadata'
import assert from 'node:assert/strict'
import { syncBuiltinESMExports } from 'node:module'
import { describe, it } from 'node:test'
import { SqlGuard } from '../../../src/client/guards/index.js'
import { assertHeld } from '../../../src/client/index.js'
import { Lock, withKeeper } from '../../../src/client/nestjs/index.js'
import { testCluster } from '../../../src/testing/index.js'

class Accounts {
  @Lock('account', { waitMs: 5_000 })
  async locked(work) {
    return await work()
  }
}

const LIBRARIES = {
  'settles a promise of its own, as Knex does': (work) =>
    new Promise((resolve, reject) => {
      work({}).then((value) => resolve(value), reject)
    }),
  'has a queue, as for SQLite': (work) => {
    const done = work({})
    done.catch(String)
    return done
  },
}

describe('a @Lock method that its holder awaits', () => {
  for (const [title, transaction] of Object.entries(LIBRARIES))
    it(`borrows in a guard whose library ${title}`, async () => {
      await using t = await testCluster({ nodes: 1 })
      const accounts = withKeeper(new Accounts(), await t.connect())
      const query = async () => [{ name: 'account', token: assertHeld().token }]
      const guard = new SqlGuard({ dialect: 'sqlite', transaction, query })
      const paying = accounts.locked(() =>
        guard.transaction(assertHeld(), () => accounts.locked(() => 'paid')),
      )
      assert.equal(await t.advanceUntil(paying), 'paid')
    })

  it('takes no virtual time, so advance() does not pass it', async () => {
    await using t = await testCluster({ nodes: 1 })
    const accounts = withKeeper(new Accounts(), await t.connect())
    const times = accounts.locked(async () => [t.now, await accounts.locked(() => t.now)])
    await t.advance('1m')
    const [outer, inner] = await times
    assert.deepEqual(inner, outer)
  })

  it('borrows under fake timers', async (context) => {
    await using t = await testCluster({ nodes: 1 })
    const accounts = withKeeper(new Accounts(), await t.connect())
    context.mock.timers.enable()
    // The CommonJS build sees the fakes without this.
    syncBuiltinESMExports()
    context.after(() => {
      context.mock.timers.reset()
      syncBuiltinESMExports()
    })
    assert.equal(await t.advanceUntil(accounts.locked(() => accounts.locked(() => 'paid'))), 'paid')
  })
})
