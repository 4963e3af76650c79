import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { EXIT } from '../../../src/cli/exit-codes.js'
import { fullTest } from '../../support/full-run.js'
import { Cli, runCli } from '../../support/harness/cli.js'
import type { Program } from '../../support/harness/program.js'
import { script } from '../../unit/client/script.js'
import { Served, until } from '../../unit/client/served.js'
import { OneNode } from '../../unit/service/one-node.js'

describe('a program that ends', () => {
  const served = new Served()

  async function holding(name: string, code: string, options = {}): Promise<Program> {
    const program = script(
      served.address,
      `import { connect, releaseOnShutdown } from 'lockkeeper'
      const keeper = await connect(addresses, { ttlMs: 600_000, connectTimeoutMs: 20_000, ...${JSON.stringify(options)} })
      const lock = await keeper.lock('${name}')
      lock.signal.onabort = () => console.log('aborted');
      ${code}
      console.log('holding')`,
    )
    await program.line(/holding/)
    return program
  }

  it('releases its locks at SIGTERM with releaseOnShutdown, and ends by that signal', async () => {
    await using program = await holding('term', 'releaseOnShutdown(keeper); setInterval(() => {}, 1_000)')
    program.signal('SIGTERM')
    assert.deepEqual(await program.ended(), { code: null, stdout: 'holding\naborted\n', stderr: '' })
    await (await served.connect()).lock('term', { waitMs: 30_000 })
  })

  it('lets running work end before it releases', async () => {
    const work = `({ signal }) => new Promise((end) => {
      signal.onabort = () => setTimeout(() => end(console.log('ended')), 500)
      console.log('working')
    })`
    await using program = await holding(
      'idle',
      `releaseOnShutdown(keeper); keeper.withLock('busy', ${work}).catch(String)`,
    )
    await program.line(/working/)
    program.signal('SIGTERM')
    assert.deepEqual(await program.ended(), {
      code: null,
      stdout: 'holding\nworking\naborted\nended\n',
      stderr: '',
    })
  })

  for (const [how, handler, signals, code] of [
    ['its own handler', `process.on('SIGTERM', () => setTimeout(process.exit, 200, 3))`, 1, 3],
    ['a handler that exits at once', `process.once('SIGTERM', () => process.exit(4))`, 1, 4],
    ['a second signal', '', 2, null],
  ] as const)
    it(`frees its names if ${how} cuts the work off, and keeps lock delays and unknown outcomes`, async () => {
      await using program = await holding(
        how,
        `releaseOnShutdown(keeper, { waitMs: 600_000 }); ${handler}
        const hang = (start) => new Promise((begun) => start(() => new Promise(begun)))
        await hang((work) => keeper.withLock('${how}/plain', work))
        await hang((work) => keeper.once('${how}/strict', work, { ttl: '1h', strict: true, lockDelayMs: 0 }))
        const first = await keeper.lock('${how}/delayed', { owner: 'a', lockDelayMs: 600_000 })
        await hang((work) => keeper.withLock('${how}/delayed', { owner: 'a', reentrant: true }, work))
        await first.release()
        const queued = await keeper.lock('${how}/queued')
        process.on('exit', () => queued.release({ cooldownMs: 600_000 }))`,
      )
      const other = await served.connect()
      program.signal('SIGTERM')
      if (signals === 2) {
        await program.line(/aborted/)
        assert.equal((await other.get(how)).holderCount, 1)
        program.signal('SIGTERM')
      }
      assert.deepEqual(await program.ended(), { code, stdout: 'holding\naborted\n', stderr: '' })
      for (const name of [how, `${how}/plain`]) assert.ok(await other.tryLock(name), name)
      for (const name of signals === 2 ? ['delayed'] : ['delayed', 'queued']) {
        const { holderCount, cooldownLeftMs } = await other.get(`${how}/${name}`)
        assert.ok(holderCount === 0 && cooldownLeftMs > 500_000, name)
      }
      const again = other.once(`${how}/strict`, assert.fail, { ttl: '1h', strict: true })
      await assert.rejects(again, { outcome: 'unknown' })
    })

  for (const [when, setUp, step] of [
    ['after the close', '', 'await keeper.close(); if (process.listenerCount(signal) > 0) return'],
    ['after the first of two keepers', 'releaseOnShutdown(await connect(addresses))', 'await keeper.close()'],
    [
      'after the first of two keepers whose closes are confirmed together',
      `const second = await connect(addresses); await second.lock('second'); releaseOnShutdown(second)
      const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300)`,
      'setTimeout(() => setImmediate(setImmediate, block)); await keeper.close()',
    ],
    [
      'after its own earlier close',
      `process.prependOnceListener('SIGTERM', () => keeper.close())`,
      'await keeper.close()',
    ],
    [
      'while its close is on the way',
      '',
      `while (keeper.session.state !== 'lost') await new Promise(setImmediate)`,
    ],
    [
      'during the wait, next to a library that counts listeners',
      `await new Promise((begun) => keeper.withLock('hung', () => new Promise(begun)))
      process.on('SIGTERM', function ifAlone(signal) {
        if (process.listenerCount(signal) === 1) process.off(signal, ifAlone).kill(process.pid, signal)
      })`,
      'await new Promise(setImmediate)',
    ],
  ] as const)
    it(`frees its names and ends if it raises its signal again ${when}`, async () => {
      await using program = await holding(
        when,
        `releaseOnShutdown(keeper, { waitMs: 600_000 }); setInterval(() => {}, 1_000); ${setUp}
        process.once('SIGTERM', async (signal) => { ${step}; process.kill(process.pid, signal) })`,
      )
      program.signal('SIGTERM')
      assert.deepEqual(await program.ended(), { code: null, stdout: 'holding\naborted\n', stderr: '' })
      assert.ok(await (await served.connect()).tryLock(when))
    })

  it('says so if it cannot free its names at exit, and still exits', async (t) => {
    const node = await OneNode.start()
    t.after(() => node.stop())
    await using program = script(
      node.address,
      `import { connect, releaseOnShutdown } from 'lockkeeper'
      const keeper = await connect(addresses, { ttlMs: 600_000, connectTimeoutMs: 20_000 })
      releaseOnShutdown(keeper)
      process.on('SIGTERM', () => process.exit(5))
      keeper.withLock('a', () => new Promise(() => console.log('holding')))`,
    )
    await program.line(/holding/)
    await node.stopNode()
    program.signal('SIGTERM')
    assert.equal((await program.ended()).code, 5)
    assert.match(program.stderr, /has not confirmed the release at exit/)
  })

  it('keeps its exit code if it listens to the signal itself', async () => {
    await using program = await holding(
      'own',
      `process.once('SIGINT', () => { process.exitCode = 7 }); releaseOnShutdown(keeper)`,
    )
    program.signal('SIGINT')
    assert.equal((await program.ended()).code, 7)
  })

  it('is warned if only an open keeper keeps it running', async () => {
    await using server = await holding(
      'server',
      `(await import('node:net')).createServer().listen(0, '127.0.0.1')`,
    )
    await using waiter = await holding('waiter', `keeper.lock('server')`)
    await using watcher = await holding('watcher', `keeper.election('server').onLeader({ onNext() {} })`)
    await using finished = await holding('finished', '')
    await using threaded = await holding('threaded', '', { maxStallMs: 600_000 })
    for (const program of [finished, threaded])
      await until(() => /LOCKKEEPER_NOT_CLOSED.*keeper\.close\(\)/.test(program.stderr), 60_000)
    assert.deepEqual([server.stderr, waiter.stderr, watcher.stderr], ['', '', ''])
  })
})

describe('the command line during an outage', () => {
  for (const command of ['lock', 'once'])
    it(`returns the exit code of "${command}" without waiting for the TTL`, async (t) => {
      const node = await OneNode.start()
      t.after(() => node.stop())
      const job = 'trap "exit 7" TERM; echo running; while :; do sleep 0.1; done'
      await using cli = new Cli([
        command,
        'a',
        '--ttl',
        '1h',
        '--wait',
        '1h',
        '--connect',
        node.address,
        '--',
        'sh',
        '-c',
        job,
      ])
      await cli.line(/running/)
      await node.stopNode()
      cli.signal('SIGTERM')
      assert.equal((await cli.ended()).code, 7)
    })

  fullTest('looks for a leader for as long as --wait says', async (t) => {
    const node = await OneNode.start(3)
    t.after(() => node.stop())
    const { code, stderr } = await runCli([
      'lock',
      'a',
      '--wait',
      '3s',
      '--connect',
      node.address,
      '--',
      'true',
    ])
    assert.equal(code, EXIT.unavailable)
    assert.match(stderr, /within 3000 ms/)
    assert.doesNotMatch(stderr, /welcome|same request/)
  })
})
