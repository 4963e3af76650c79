import assert from 'node:assert/strict'
import { it } from 'node:test'
import { script } from '../client/script.js'

it('the client and the test kit work without the symbols of "using", as in Jest 29, and add none', async () => {
  await using program = script(
    '',
    `const real = Symbol
    globalThis.Symbol = (description) => real(description)
    for (const key of Object.getOwnPropertyNames(real)) if (!/dispose/i.test(key)) Symbol[key] ??= real[key]
    const t = await (await import('lockkeeper/testing')).testCluster({ nodes: 1 })
    const keeper = await t.connect()
    const lost = await keeper.withLock('a', (lock) => t.expire(lock)).catch((error) => error.code)
    const lock = await keeper.lock('a', { retries: 1 })
    await lock[Symbol.asyncDispose]()
    console.log(lost, lock.state, Symbol.dispose, Symbol.asyncDispose)`,
  )
  assert.deepEqual(await program.ended(), {
    code: 0,
    stdout: 'LOCK_LOST released undefined undefined\n',
    stderr: '',
  })
})
