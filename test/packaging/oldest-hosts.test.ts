// runner: full-only

import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { describe, it } from 'node:test'
import { pathToFileURL } from 'node:url'
import { run } from './installing.js'
import { Application } from './package-suite.js'

const OLDEST = resolve('test/packaging/oldest/node_modules')
const skip = !existsSync(OLDEST) && 'needs "npm install --ignore-scripts" in test/packaging/oldest'
const TIMEOUT = '--testTimeout=120000'

const KIT_TEST = `test('loses a lock, leads and runs a schedule', async () => {
  const symbols = Object.getOwnPropertyNames(Symbol)
  const t = await (await import('lockkeeper-client/testing')).testCluster()
  const keeper = await t.connect()
  await expect(keeper.withLock('a', { retries: 1 }, (lock) => t.expire(lock))).rejects.toMatchObject({ code: 'LOCK_LOST' })
  await new Promise((work, onError) => keeper.election('b').lead(work, { onError }))
  await new Promise((onNext, onError) => keeper.election('b').onLeader({ onNext, onError }))
  await new Promise((work, onError) => keeper.schedule('c', { every: '1s', onError }, work))
  await t.close()
  const { runLocked } = await import('lockkeeper-client')
  expect(await runLocked(process.env.ADDRESS, 'd', { connect: { connectTimeoutMs: 60_000 } }, ({ name }) => name)).toBe('d')
  expect(Object.getOwnPropertyNames(Symbol)).toEqual(symbols)
})`

describe('the oldest supported hosts', { skip }, () => {
  const app = new Application('lockkeeper-client', 'dist/packages/client', (app) =>
    app.run('npm', 'install', '--offline', '--cache=../cache', '--no-audit', `./${app.tarball}`),
  )

  it('Jest 29 runs the client and the test kit', async () => {
    const file = app.write('jest.test.js', KIT_TEST.replaceAll('await import', 'require'))
    await app.run(`${OLDEST}/.bin/jest`, '--cacheDirectory=../cache', TIMEOUT, file)
  })

  it('Vitest 3 runs the client and the test kit', async () => {
    const file = app.write('vitest.test.mjs', KIT_TEST)
    await app.run(`${OLDEST}/.bin/vitest`, 'run', '--globals', '--no-cache', TIMEOUT, file)
  })

  it('TypeScript 5.2 compiles "await using" and a stub of a keeper', async () => {
    const file = app.write(
      'typed.mts',
      `import { connect, type Keeper } from 'lockkeeper-client'
      export * from 'lockkeeper-client/guards'
      export * from 'lockkeeper-client/testing'
      export const stub = (parts: Partial<Keeper>) => ({ ...parts });
      {
        await using keeper = await connect(process.env.ADDRESS!, { connectTimeoutMs: 60_000 })
        await using lock = await keeper.lock('orders/42')
        console.log('token ' + lock.token)
      }`,
    )
    const options = '--strict --declaration --module nodenext --target es2022 --types node'.split(' ')
    await app.run(`${OLDEST}/.bin/tsc`, ...options, '--typeRoots', `${OLDEST}/@types`, file)
    await app.assertLocks('typed.mjs')
  })

  for (const [host, files] of Object.entries({
    'NestJS 10': ['nestjs/module', 'nestjs/nesting'],
    'Express 4': ['guards/idempotency', 'guards/handler-end'],
  }))
    it(`${host} passes the tests of the newest version`, async () => {
      const hooks = app.write(
        'hooks.mjs',
        `export const resolve = (name, context, next) =>
          next(name, /^(express$|@nestjs)/.test(name) ? { ...context, parentURL: '${pathToFileURL(OLDEST)}' } : context)`,
      )
      const setUp = app.write(
        'set-up.mjs',
        `(await import('node:module')).register('${pathToFileURL(hooks)}')`,
      )
      for (const file of files) {
        const command = [process.execPath, '--import', setUp, `dist/test/compatibility/${file}.test.js`]
        assert.match(await run(command, { cwd: '.', env: { NODE_TEST_CONTEXT: undefined } }), /pass [1-9]/)
      }
    })
})
