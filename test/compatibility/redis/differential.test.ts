import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { after, before, describe, it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { Random } from '../../../src/testing/simulated/random.js'
import { DATABASES, TTL_UNIT_MS } from '../../unit/gateway/redis/random-scripts.js'
import { RawRedisClient } from '../../unit/gateway/redis/raw-client.js'
import { DatabaseServer, NO_REDIS } from '../guards/database-server.js'
import { KEYS, RandomCommands } from './random-commands.js'

const STEPS = 300

/** Rounds the time that is left up to whole units. */
function withoutTime(reply: string): string {
  return reply.replace(
    /(?<=(?:^| ):)\d{3,}/g,
    (left) => `~${Math.ceil(Number(left) / (left.length > 5 ? TTL_UNIT_MS : TTL_UNIT_MS / 1_000))}`,
  )
}

/** A connection to each server. Both get the same commands, and must give the same replies. */
class Twins implements Disposable {
  constructor(private readonly clients: readonly RawRedisClient[]) {}

  async call(words: readonly string[]): Promise<string> {
    const isScript = words[0]!.startsWith('EVAL') && words[1]!.length > 40
    const replies = await Promise.all(this.clients.map((client) => client.call(...words)))
    replies[1] = replies[1]!.replace(/(?<=^|\s)-ERR /g, '-REFUSED ')
    // The errors of scripts have other texts, with the same codes.
    const [ours, theirs] = replies.map((reply) =>
      isScript ? reply.replace(/^(-\w+) .*/s, '$1') : withoutTime(reply),
    )
    assert.equal(
      ours,
      theirs,
      `${isScript ? words.join(' ') : JSON.stringify(words)}\n${JSON.stringify(replies)}`,
    )
    return ours!
  }

  /** The order of the keys is not defined. */
  async list(words: readonly string[]): Promise<void> {
    const replies = await Promise.all(this.clients.map((client) => client.call(...words)))
    const [ours, theirs] = replies.map((reply) => reply.split(' ').sort())
    assert.deepEqual(ours, theirs, words.join(' '))
  }

  async clear(): Promise<void> {
    for (const database of DATABASES.toReversed())
      for (const client of this.clients)
        await Promise.all([client.call('SELECT', database), client.call('DEL', ...KEYS)])
  }

  [Symbol.dispose](): void {
    for (const client of this.clients) client[Symbol.dispose]()
  }
}

describe('Lockkeeper replies as a real Redis does', { skip: NO_REDIS, timeout: 300_000 }, () => {
  let cluster: LocalCluster
  let redis: DatabaseServer
  let hasIfEqual: boolean

  before(async () => {
    ;[cluster, redis] = await Promise.all([
      LocalCluster.start({ nodes: 1, hasRedis: true }),
      DatabaseServer.redis(),
    ])
    using client = await RawRedisClient.connect(new URL(redis.url).host)
    hasIfEqual = (await client.line('DELEX a')) === ':0'
  })
  after(() => Promise.all([cluster?.stop(), redis?.[Symbol.asyncDispose]()]))

  async function connect(version: number): Promise<Twins> {
    const clients = await Promise.all(
      [cluster.redisAddresses[0], new URL(redis.url).host].map(RawRedisClient.connect),
    )
    for (const client of clients) await client.call('HELLO', version)
    const twins = new Twins(clients)
    await twins.clear()
    return twins
  }

  for (const version of [2, 3]) {
    it(`to random commands, pipelined and from two connections, in RESP${version}`, async () => {
      const random = new Random(version)
      const commands = new RandomCommands(random, hasIfEqual)
      using first = await connect(version)
      using second = await connect(version)
      for (let step = 0; step < STEPS; step++) {
        const twins = random.pick([first, second])
        await Promise.all(Array.from({ length: random.integer(1, 4) }, () => twins.call(commands.command())))
      }
    })

    it(`to random scripts, in RESP${version}`, async () => {
      const commands = new RandomCommands(new Random(10 + version), hasIfEqual)
      using twins = await connect(version)
      let failed = 0
      for (let step = 0; step < STEPS; step++) {
        await twins.call(commands.command())
        // Redis keeps what a script has written before it fails.
        if ((await twins.call(commands.script())) === '-REFUSED') {
          failed++
          await twins.clear()
        }
        await twins.call(['MGET', ...KEYS])
      }
      assert.ok(failed > 0 && failed < STEPS / 3, `${failed} scripts have failed`)
    })

    it(`to random transactions with a second writer, in RESP${version}`, async () => {
      const random = new Random(20 + version)
      const commands = new RandomCommands(random, hasIfEqual)
      using twins = await connect(version)
      using other = await connect(version)
      const outcomes = new Set<string>()
      for (let step = 0; step < STEPS / 3; step++) {
        if (random.chance(0.7)) await twins.call(['WATCH', commands.key()])
        if (random.chance(0.1)) await twins.call([random.pick(['UNWATCH', 'EXEC', 'DISCARD'])])
        await twins.call(['MULTI'])
        await other.call(commands.command())
        // After a refusal, only Redis goes on queueing commands that it will discard.
        for (let count = random.integer(0, 4); count > 0; count--)
          if ((await twins.call(commands.command())) !== '+QUEUED') break
        const reply = await twins.call([random.chance(0.9) ? 'EXEC' : 'DISCARD'])
        outcomes.add(/^(_|\*-1)$/.test(reply) ? 'changed' : reply[0]!)
      }
      assert.deepEqual([...outcomes].sort(), ['*', '+', '-', 'changed'])
    })
  }

  it('to random patterns of KEYS and SCAN', async () => {
    const random = new Random(30)
    const textOf = (parts) => Array.from({ length: random.integer(1, 4) }, () => random.pick(parts)).join('')
    using twins = await connect(2)
    for (const database of ['9', '0']) {
      await twins.call(['SELECT', database])
      const keys = Array.from({ length: 30 }, () => `g${textOf([...'aabbc*-]^\\'])}`)
      await Promise.all([...keys, 'g\xc3\xa9'].map((key) => twins.call(['SETNX', key, 'v'])))
      for (let step = 0; step < STEPS / 3; step++) {
        const pattern = random.pick(['g', '*']) + textOf([...'ab**?[]^-\\', '[a-c]', '[^b]', '[c-a]'])
        await twins.list(step % 2 ? ['KEYS', pattern] : ['SCAN', '0', 'MATCH', pattern, 'COUNT', '1000'])
      }
    }
  })

  it('to the commands on a hash with one field', async () => {
    using twins = await connect(3)
    const add = "redis.call('exists', KEYS[1]) return redis.call('hincrby', KEYS[1], 'a:1', ARGV[1])"
    for (const step of ['x', '1', '2', '-3', '-1']) {
      await twins.call(['EVAL', add, '1', 'hash', step])
      for (const command of ['HGET', 'HEXISTS'])
        for (const field of ['a:1', 'a']) await twins.call([command, 'hash', field])
    }
  })

  it('to the loading of scripts', async () => {
    using twins = await connect(2)
    const source = "return '\xff' .. ARGV[1]"
    const sha = createHash('sha1').update(source, 'latin1').digest('hex')
    for (const words of [
      ['EVALSHA', sha, '0', 'x'],
      ['SCRIPT', 'EXISTS', sha],
      ['SCRIPT', 'LOAD', source],
      ['EVAL', "while true do break; end return 'break;'", '0'],
      ['SCRIPT', 'EXISTS', sha, 'other'],
      ['EVALSHA', sha.toUpperCase(), '0', 'x'],
      ...['-1', '2', 'many'].map((keyCount) => ['EVALSHA', sha, keyCount, 'x']),
    ])
      await twins.call(words)
  })
})
