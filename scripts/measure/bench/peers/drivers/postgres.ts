import pg from 'pg'
import { ADDRESSES, drive, isReader } from './drive.js'

await drive({
  async connect() {
    const client = new pg.Client(`postgres://postgres@${ADDRESSES}/postgres`)
    await client.connect()
    return client
  },
  async acquire(client, lock, worker, round) {
    const call = (verb: string) => {
      const name = `pg_advisory_${verb}${isReader(worker, round) ? '_shared' : ''}`
      return client.query({ name, text: `select ${name}(hashtextextended($1, 0))`, values: [lock] })
    }
    await call('lock')
    return () => call('unlock')
  },
  close: (client) => client.end(),
})
