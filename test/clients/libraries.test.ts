import { describe, it } from 'node:test'
import { NO_POSTGRES } from '../guards/database-server.js'
import { CounterDatabase } from './counters.js'
import { ProxiedNode } from './proxied-node.js'
import { NO_TOOLS, shell } from './tools.js'

describe('the tests of what is special to one language', { skip: NO_TOOLS || NO_POSTGRES }, () => {
  const node = new ProxiedNode()
  const counters = new CounterDatabase()
  const run = async (script: string) =>
    console.log(await shell(script, { LOCKKEEPER_ADDRESSES: node.address, DATABASE_URL: counters.url }))

  it('pass in Python', () => run('pytest --quiet --tb=short -p no:cacheprovider python/tests'))
  it('pass in Go, with the race detector', () => run('go -C go test -race -vet=off -count=1 ./...'))
})
