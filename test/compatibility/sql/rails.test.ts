// runner: full-only

import assert from 'node:assert/strict'
import { execFile, spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { promisify } from 'node:util'
import { emptyFolder } from '../../clients/tools.js'
import { needs } from '../../support/needs.js'
import { blocksOf } from '../../support/pages.js'
import { Databases, MARIADB, PAGE, POSTGRES, STEP_MS_MAX } from './databases.js'

const NO_RAILS =
  spawnSync('ruby', ['-e', 'gem "activerecord"; gem "pg"; gem "mysql2"']).status !== 0 &&
  'needs Active Record'

for (const engine of [POSTGRES, MARIADB])
  describe(`the sample for Rails with ${engine.title}`, { skip: engine.skip || NO_RAILS }, () => {
    const databases = new Databases(engine)

    /** Returns the lines that a case of programs/rails.rb prints. */
    async function linesOf(name: string): Promise<string[]> {
      const env = { ...process.env, DATABASE_URL: await databases.empty() }
      const sample = join(emptyFolder(), 'pay.rb')
      writeFileSync(sample, blocksOf(PAGE, { heading: 'Rails' })[0]!.code)
      const run = (which: string) =>
        promisify(execFile)('ruby', ['-W0', 'test/compatibility/sql/programs/rails.rb', sample, which], {
          env,
          timeout: STEP_MS_MAX,
        })
      const session = await databases.open(env.DATABASE_URL)
      await (engine === POSTGRES ? run('migrate') : session.run(databases.file))
      await session.run(
        'create table accounts (id int primary key, balance int); insert into accounts values (7, 1000)',
      )
      return (await run(name)).stdout.trim().split('\n')
    }

    it('loses no payment to the query cache, and refuses a stale token', async () =>
      assert.deepEqual(await linesOf('cache'), ['LK001', '970']))

    it(
      'works in a database that was loaded from structure.sql',
      { skip: needs(engine === POSTGRES ? 'pg_dump' : 'mysqldump') },
      async () => assert.deepEqual((await linesOf('structure')).slice(-2), ['accepted', 'LK001']),
    )

    it('leaves no payment and no token behind a transactional test', async () =>
      assert.deepEqual(await linesOf('tests'), ['990']))
  })
