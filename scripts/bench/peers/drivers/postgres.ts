import pg from 'pg'
import { ARGUMENTS, drive } from './drive.js'

await drive(
  async () => {
    const client = new pg.Client(`postgres://postgres@${ARGUMENTS.addresses}/postgres`)
    await client.connect()
    return client
  },
  async (client, lock, isShared) => {
    for (const verb of ['lock', 'unlock']) {
      const name = `pg_advisory_${verb}${isShared ? '_shared' : ''}`
      await client.query({ name, text: `select ${name}(hashtextextended($1, 0))`, values: [lock] })
    }
  },
  (client) => client.end(),
)
