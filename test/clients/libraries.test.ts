import { describe, it } from 'node:test'
import { NO_PGBOUNCER } from '../compatibility/guards/database-server.js'
import { fullTest } from '../support/full-run.js'
import { CounterDatabase } from './counters.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS, OLDEST_GO, OTHER_PYTHONS, pathWithCommand, shell } from './tools.js'

const PYTEST = 'pytest --quiet --tb=short -p no:cacheprovider python/tests'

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

  it('pass in Python', () => run(PYTEST))
  for (const [version, bin] of Object.entries(OTHER_PYTHONS))
    fullTest(`pass in ${version}`, () => run(`'${bin}'${PYTEST}`))
  it('pass in Go, with the race detector', () => run('go -C go test -race -vet=off -count=1 ./...'))
  fullTest('pass in the oldest Go', () =>
    run(`GOROOT= GOTOOLCHAIN=local '${OLDEST_GO}' -C go test -vet=off -count=1 ./...`),
  )
  it('pass for pgx', () => run('go -C go/pgxguard test -vet=off -count=1 .'))
})
