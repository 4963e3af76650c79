import { describe, it } from 'node:test'
import { NO_PGBOUNCER } from '../compatibility/guards/database-server.js'
import { CounterDatabase } from './counters.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS, pathWithCommand, shell } from './tools.js'

describe('the tests of what is special to one language', { skip: NO_TOOLS || NO_PGBOUNCER }, () => {
  const node = new ProxiedNode()
  const counters = new CounterDatabase({ hasPooler: true })
  const run = async (script: string) =>
    console.log(
      await shell(script, {
        LOCKKEEPER_ADDRESSES: node.address,
        DATABASE_URL: counters.url,
        POOLER_URL: counters.poolerUrl,
        PATH: pathWithCommand(),
      }),
    )

  it('pass in Python', () => run('pytest --quiet --tb=short -p no:cacheprovider python/tests'))
  it('pass in Go, with the race detector', () => run('go -C go test -race -vet=off -count=1 ./...'))
  it('pass for pgx', () => run('go -C go/pgxguard test -vet=off -count=1 .'))
})
