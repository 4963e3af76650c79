/** worker.js ADDRESSES DATABASE_URL: see three-protocols.test.ts. It locks with the native client, and writes through the guard. */
import { writeSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import pg from 'pg'
import { postgresGuard } from '../../../../src/client/guards/index.js'
import { connect, LockkeeperError } from '../../../../src/client/index.js'

const UPDATE = `with counted as (update counter set count = $1) insert into updates values ($1, $2, 'typescript')`

let mustFreeze = false
process.on('SIGUSR2', () => {
  mustFreeze = true
})
const keeper = await connect(process.argv[2]!, { ttlMs: 3_000 })
const guard = postgresGuard(new pg.Pool({ connectionString: process.argv[3] }))

for (; ; await sleep(150))
  try {
    await keeper.withLock('counter', async (lock) => {
      const { rows } = await guard.transaction(lock, (tx) => tx.query('select count from counter'))
      if (mustFreeze) {
        mustFreeze = false
        writeSync(1, 'frozen\n')
        process.kill(process.pid, 'SIGSTOP')
      }
      await guard.transaction(lock, (tx) => tx.query(UPDATE, [rows[0].count + 1, lock.token]))
    })
    console.log('added')
  } catch (error) {
    if (!(error instanceof LockkeeperError)) throw error
    console.log(error.code === 'LOCK_LOST' ? 'stale' : error.code)
  }
