// runner: full-only
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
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

  it('frees a lock for life at SIGTERM with waitFor: work, and ends by that signal', async () => {
    await using program = await holding(
      'term',
      "releaseOnShutdown(keeper, { waitFor: 'work' }); setInterval(() => {}, 1_000)",
    )
    program.signal('SIGTERM')
    assert.deepEqual(await program.ended(), { code: null, stdout: 'holding\naborted\n', stderr: '' })
    await (await served.connect()).lock('term', { waitMs: 30_000 })
  })

  it('names a lock that it has not released at SIGTERM, and leaves it to expire', async () => {
    await using program = await holding(
      'forgotten',
      'releaseOnShutdown(keeper, { finishMs: 50, waitMs: 50 })',
    )
    program.signal('SIGTERM')
    assert.match((await program.ended()).stderr, /LOCKKEEPER_NOT_RELEASED.*"forgotten"/)
    assert.equal((await (await served.connect()).get('forgotten')).holderCount, 1)
  })

  it('lets a holder finish at SIGTERM by default, without aborting its signal', async () => {
    await using program = await holding(
      'finishing',
      `releaseOnShutdown(keeper); process.once('SIGTERM', () => setTimeout(() => lock.release().then(() => keeper.close()), 500))`,
    )
    program.signal('SIGTERM')
    assert.deepEqual(await program.ended(), { code: 0, stdout: 'holding\n', stderr: '' })
    assert.ok(await (await served.connect()).tryLock('finishing'))
  })

  it('lets running work end before it releases', async () => {
    const work = `({ signal }) => new Promise((end) => {
      signal.onabort = () => setTimeout(() => end(console.log('ended')), 500)
      console.log('working')
    })`
    await using program = await holding(
      'idle',
      `releaseOnShutdown(keeper, { finishMs: 0, waitFor: 'work' }); keeper.withLock('busy', ${work}).catch(String)`,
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
    ['a second signal', `lock.signal.onabort = () => setImmediate(console.log, 'aborted')`, 2, null],
  ] as const)
    it(`frees nothing if ${how} cuts the work off`, async () => {
      await using program = await holding(
        how,
        `releaseOnShutdown(keeper, { finishMs: 0, waitMs: 600_000, waitFor: 'work' }); ${handler}
        const hang = (start) => new Promise((begun) => start(() => new Promise(begun)))
        await hang((work) => keeper.withLock('${how}/plain', work))`,
      )
      const other = await served.connect()
      program.signal('SIGTERM')
      if (signals === 2) {
        await program.line(/aborted/)
        assert.equal((await other.get(`${how}/plain`)).holderCount, 1)
        program.signal('SIGTERM')
      }
      assert.deepEqual(await program.ended(), { code, stdout: 'holding\naborted\n', stderr: '' })
      assert.equal((await other.get(how)).holderCount, 1)
      assert.equal((await other.get(`${how}/plain`)).holderCount, 1)
    })

  for (const [when, setUp, step] of [
    ['after the close', '', 'await keeper.close(); if (process.listenerCount(signal) > 0) return'],
    [
      'after the first of two keepers',
      'releaseOnShutdown(await connect(addresses), { finishMs: 0 })',
      'await keeper.close()',
    ],
    [
      'after the first of two keepers whose closes are confirmed together',
      `const second = await connect(addresses); await second.lock('second'); releaseOnShutdown(second, { finishMs: 0, waitFor: 'work' })
      const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300)`,
      'setTimeout(() => setImmediate(setImmediate, block)); await keeper.close()',
    ],
    [
      'after its own earlier close',
      `process.prependOnceListener('SIGTERM', () => keeper.close({ waitFor: 'work' }))`,
      'await keeper.close()',
    ],
    [
      'while its close is on the way',
      '',
      `do await new Promise(setImmediate); while (keeper.session.state !== 'lost')`,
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
    it(`ends if it raises its signal again ${when}`, async () => {
      await using program = await holding(
        when,
        `releaseOnShutdown(keeper, { finishMs: 0, waitMs: 600_000, waitFor: 'work' }); setInterval(() => {}, 1_000); ${setUp}
        process.once('SIGTERM', async (signal) => { ${step}; process.kill(process.pid, signal) })`,
      )
      program.signal('SIGTERM')
      assert.deepEqual(await program.ended(), { code: null, stdout: 'holding\naborted\n', stderr: '' })
      if (when.startsWith('after')) assert.ok(await (await served.connect()).tryLock(when))
    })

  for (const protocol of ['auto', 'grpc']) {
    const closeUnder = (name, work) =>
      holding(
        `idle ${name}`,
        `await new Promise((begun) => keeper.withLock('${name}', { maxHoldMs: 600_000 }, () => begun() ?? (${work})).catch(String))
        await keeper.close({ waitFor: 'work' })`,
        { protocol },
      )

    it(`is not kept running by work that never ends after close(), over ${protocol}`, async () => {
      await using program = await closeUnder(`never ${protocol}`, 'new Promise(() => {})')
      assert.deepEqual(await program.ended(), { code: 0, stdout: 'aborted\nholding\n', stderr: '' })
      assert.equal((await (await served.connect()).get(`never ${protocol}`)).holderCount, 1)
    })

    it(`releases when its work ends after close(), and then ends, over ${protocol}`, async () => {
      const work = `new Promise((end) => process.once('SIGUSR2', () => end(clearInterval(alive))))`
      await using program = await closeUnder(
        `late ${protocol}`,
        `(globalThis.alive = setInterval(() => {}, 1_000)) && ${work}`,
      )
      const other = await served.connect()
      await until(async () => (await other.get(`late ${protocol}`)).holderCount === 1)
      await sleep(500)
      program.signal('SIGUSR2')
      assert.equal((await program.ended()).code, 0)
      assert.ok(await other.tryLock(`late ${protocol}`))
    })
  }

  it('is not kept running by a handle that it has not released, if the cluster stops after close()', async (t) => {
    const node = await OneNode.start()
    t.after(() => node.stop())
    await using program = script(
      node.address,
      `import { connect } from 'lockkeeper'
      const keeper = await connect(addresses, { ttlMs: 5_000, connectTimeoutMs: 600_000 })
      await keeper.lock('a')
      await keeper.close({ waitMs: 0 })
      console.log('closed')
      setTimeout(() => {}, 3_000)`,
    )
    await program.line(/closed/)
    await node.stopNode()
    assert.equal((await program.ended()).code, 0)
  })

  it('is not kept running by work that never ends after close(), if a test has stopped its timers', async () => {
    await using program = script(
      served.address,
      `import { connect } from 'lockkeeper'
      globalThis.setTimeout = () => ({ ref() {}, unref() {} })
      const keeper = await connect(addresses, { ttlMs: 600_000 })
      await new Promise((begun) => keeper.withLock('stopped timers', () => new Promise(() => begun())))
      await keeper.close()
      console.log('closed')`,
    )
    assert.deepEqual(await program.ended(), { code: 0, stdout: 'closed\n', stderr: '' })
  })

  it('keeps its exit code if it listens to the signal itself', async () => {
    await using program = await holding(
      'own',
      `process.once('SIGINT', () => { process.exitCode = 7; lock.release(); keeper.close() }); releaseOnShutdown(keeper)`,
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
    await until(() => /LOCKKEEPER_NOT_CLOSED.*keeper\.close\(\)/.test(finished.stderr), 60_000)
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
