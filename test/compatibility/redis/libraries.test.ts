// runner: full-only

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join, resolve } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Redis } from 'ioredis'
import Redlock from 'redlock'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { parseAddress } from '../../../src/platform/net/address.js'
import { eventually } from '../../support/harness/eventually.js'
import { Program } from '../../support/harness/program.js'
import { needs } from '../../support/needs.js'
import { PageProject } from '../../support/page-project.js'
import { NODE_LIBRARIES } from './node-libraries.js'
import { CURRENT, needsCurrentClients, needsLaravel, needsRedisPy, PYTHON } from './programs.js'

const WITHIN_MS = 90_000
const LEADERS_KILLED = 2
/** By each side of each counter, before, between and after the kills. */
const COUNTS_MIN = 3
const WORKERS = resolve('test/compatibility/redis/workers')

/** A file with a line for each count: the number of lines that its writer has read, its token, and its side. */
class SharedCounter {
  readonly file: string
  lastError: unknown
  hasReleased = false

  constructor(
    readonly name: string,
    directory: string,
  ) {
    this.file = join(directory, `${name}.counter`)
    writeFileSync(this.file, '')
  }

  get lines(): string[][] {
    return readFileSync(this.file, 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => line.split(' '))
  }

  async count(token: number, side: string): Promise<void> {
    const { length } = this.lines
    await sleep(10)
    appendFileSync(this.file, `${length} ${token} ${side}\n`)
  }

  async repeat(signal: AbortSignal, turn: () => Promise<unknown>): Promise<void> {
    while (!signal.aborted) {
      await turn().catch((error) => {
        this.lastError = error
      })
      await sleep(50 + 100 * Math.random())
    }
  }

  async untilBothHaveCounted(): Promise<void> {
    const from = this.lines.length
    const hasCounted = (side) =>
      this.lines.slice(from).filter((line) => line[2] === side).length >= COUNTS_MIN
    await eventually(
      `${this.name} counts`,
      WITHIN_MS,
      () => ['library', 'native'].every(hasCounted) || undefined,
    ).catch((error) => assert.fail(`${error.message}; ${this.lastError}`))
  }
}

describe('unmodified Redis libraries', {
  skip: needs('redis-cli') || needsRedisPy() || needsLaravel() || needsCurrentClients(),
  timeout: 400_000,
}, () => {
  let cluster: LocalCluster
  before(async () => {
    cluster = await LocalCluster.start({ hasRedis: true })
  })
  after(() => cluster?.stop())

  it('exclude a native client while leaders are killed, and their tokens rise', async (t) => {
    const { id } = await cluster.settled()
    // The clients of Sentinel begin at the node that is killed first.
    const addresses = [id, ...cluster.others(id).map((node) => node.id)].map(
      (each) => cluster.redisAddresses[each - 1],
    )
    const worker = (file: string) => join(WORKERS, file)
    // These print a line after each release.
    const current = {
      redsync: [CURRENT.redsync, addresses],
      jedis: [CURRENT.jedis, addresses],
      'lock:python-redis-lock': [[...CURRENT.python, worker('redis_lock_worker.py')], addresses],
      'redlock:pottery': [[...CURRENT.python, worker('pottery_worker.py')], addresses],
    }
    const programs = {
      'redis-py': [[PYTHON, worker('worker.py')], addresses],
      'redis-py-by-url': [[...CURRENT.python, worker('worker.py')], addresses[1]],
      'laravel-predis': [['php', worker('worker.php')], addresses],
      'laravel-phpredis': [['php', worker('worker.php')], addresses[2]],
      'redis-cli': [['bash', worker('worker.sh')], addresses],
      ...current,
    }
    const counters = Object.keys({ ...NODE_LIBRARIES, ...programs }).map(
      (name) => new SharedCounter(name, cluster.directory),
    )
    const keeper = await connect(cluster.addresses)
    const over = new AbortController()

    async function runLibrary(counter: SharedCounter): Promise<void> {
      if (counter.name in programs) {
        const [[command, ...args], nodes] = programs[counter.name]
        await using program = new Program(command, [...args, counter.name, counter.file, `${nodes}`])
        return await counter.repeat(over.signal, async () => {
          counter.lastError = program.stderr
          counter.hasReleased = program.lines.some(({ text }) => text === 'released')
        })
      }
      const client = await NODE_LIBRARIES[counter.name](addresses.map(parseAddress), counter.name)
      over.signal.addEventListener('abort', () => client.close())
      void counter.repeat(over.signal, async () => {
        const lock = await client.take()
        const token = await client.fence(lock.value).catch(() => null)
        if (token !== null) await counter.count(token, 'library')
        await lock.release()
      })
    }

    const running = counters.flatMap((counter) => [
      runLibrary(counter),
      counter.repeat(over.signal, () =>
        keeper.withLock(counter.name, { signal: over.signal }, ({ token }) => counter.count(token, 'native')),
      ),
    ])
    const untilAllHaveCounted = () => Promise.all(counters.map((counter) => counter.untilBothHaveCounted()))
    try {
      await untilAllHaveCounted()
      for (let kill = 0; kill < LEADERS_KILLED; kill++) {
        const leader = await cluster.settled()
        await leader.kill()
        // A worker with a single URL has to wait for its node.
        const isStranded = ({ name }) => programs[name]?.[1] === cluster.redisAddresses[leader.id - 1]
        await Promise.all(counters.map((counter) => isStranded(counter) || counter.untilBothHaveCounted()))
        await leader.restart()
      }
      await untilAllHaveCounted()
    } finally {
      over.abort()
      await Promise.all(running)
      await keeper.close()
    }
    for (const { name, lines, hasReleased } of counters)
      await t.test(name, () => {
        if (name in current) assert.ok(hasReleased)
        for (const [index, [read, token]] of lines.entries()) {
          assert.equal(
            Number(read),
            index,
            `two holders have overlapped: ${lines[index - 1]} and ${lines[index]}`,
          )
          assert.ok(
            Number(token) > Number(lines[index - 1]?.[1] ?? 0),
            `token ${token} follows ${lines[index - 1]}`,
          )
        }
      })
  })

  it('get no lock from Redlock with the nodes as instances, and a node logs the remedy', async () => {
    await cluster.settled()
    const clients = cluster.redisAddresses.map((address) => new Redis(address))
    try {
      await assert.rejects(new Redlock(clients, { retryCount: 0 }).acquire(['three'], 30_000))
      await eventually('the hint is logged', WITHIN_MS, () =>
        cluster.nodes.find((node) => /Redlock with several nodes/.test(node.output())),
      )
    } finally {
      for (const client of clients) client.disconnect()
    }
  })

  it('run the examples of docs/use/redis.md', async (t) => {
    using project = new PageProject('docs/use/redis.md')
    const [first] = cluster.redisAddresses
    project.write('boot.php', `<?php require '${WORKERS}/laravel.php'; bootWithPrefixes('${first}');`)
    project.write('lock.php', `<?php ${project.files.get('lock.php')}`)
    const commands = {
      py: CURRENT.python,
      mjs: [process.execPath],
      php: ['php', '-d', 'auto_prepend_file=boot.php'],
      sh: ['bash', '-e'],
    }
    // The first Sentinel is down, and the second is frozen: it accepts connections, and never replies.
    const [down, frozen] = await freeAddresses(2)
    const silent = createServer({ allowHalfOpen: true }, (socket) => t.after(() => socket.destroy()))
    await once(silent.listen(parseAddress(frozen)), 'listening')
    t.after(() => silent.close())
    const env = { REDIS_URL: `redis://${first}`, REDIS_NODES: `${down},${frozen},${cluster.redisAddresses}` }
    await using keeper = await connect(cluster.addresses)
    // The tests of the Java libraries run this one.
    project.files.delete('Locks.java')
    assert.equal(project.files.size, 6)
    for (const file of project.files.keys())
      await t.test(file, async () => {
        const before = await keeper.withLock('orders/42', { waitMs: 5_000 }, ({ token }) => token)
        await using program = project.start([...commands[file.split('.')[1]], file], env)
        const { code, stdout, stderr } = await program.ended(WITHIN_MS)
        assert.equal(code, 0, stdout + stderr)
        assert.ok(Number(/only me, with fencing token (\d+)/.exec(stdout)?.[1]) > before, stdout)
        assert.equal((await keeper.get('orders/42')).holders.length, 0)
      })
  })
})
