import assert from 'node:assert/strict'
import { resolve } from 'node:path'
import { describe, it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { runCli } from '../../support/harness/cli.js'
import { Program } from '../../support/harness/program.js'
import { script } from '../../unit/client/script.js'
import { Served } from '../../unit/client/served.js'

describe('the thread that renews for a blocked program', { concurrency: true }, () => {
  const served = new Served()

  async function outputOf(code: string, addresses = served.address) {
    await using program = script(
      addresses,
      `import { once } from 'node:events'
      import { connect } from 'lockkeeper'
      const threads = []
      process.on('worker', (worker) => threads.push(worker))
      const open = (options) => connect(addresses, { connectTimeoutMs: 20_000, ...options })
      const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
      ${code}`,
    )
    const { code: exitCode, stdout, stderr } = await program.ended()
    assert.equal(exitCode, 0, stderr)
    return { stdout, stderr }
  }

  it('keeps the locks of all keepers by default, except beyond a maximum hold', async () => {
    const { stdout } = await outputOf(`
      const keepers = await Promise.all([1, 2, 3].map(() => open({ ttlMs: 6_000 })))
      console.log(threads.length)
      const locks = await Promise.all(keepers.map((keeper, k) => keeper.lock('blocked' + k, k ? {} : { maxHoldMs: 1_000 })))
      block(8_000)
      console.log(keepers.map(({ session }) => session.state).join(), locks[1].state)
      await Promise.all(keepers.map((keeper) => keeper.close({ waitFor: 'work' })))
      console.log(threads.length)`)
    assert.equal(stdout, '0\nlost,held,held held\n1\n')
  })

  it('tells a blocked holder which of its locks was taken by force', async () => {
    await using holder = script(
      served.address,
      `import { connect } from 'lockkeeper'
      const keeper = await connect(addresses, { ttlMs: 6_000, connectTimeoutMs: 20_000 })
      const [taken, other] = [await keeper.lock('taken'), await keeper.lock('not taken')]
      console.log('holding')
      while (taken.state !== 'lost') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50)
      console.log(taken.signal.reason.reason, await other.release())
      await keeper.close()`,
    )
    await holder.line(/holding/)
    await (await served.connect()).forceRelease('taken')
    assert.equal((await holder.ended()).stdout, 'holding\nit was taken by force released\n')
  })

  it('asks for a token only while something is held', async () => {
    await using cluster = await LocalCluster.start({ nodes: 1, isSecure: true })
    const admin = (line: string) =>
      runCli(['--connect', cluster.addresses, '--tls', cluster.tls, ...line.split(' ')])
    await admin('role set asker --allow acquire:asking')
    await admin('user set asker --role asker')
    const token = (await admin('token create asker')).stdout.trim()
    const code = `
      import { setTimeout as sleep } from 'node:timers/promises'
      let asked = 0
      const keeper = await open({ ttlMs: 3_000, tls: '${cluster.tls}', token: () => ++asked && '${token}' })
      await keeper.withLock('asking', async () => { for (const before = asked; asked === before; ) await sleep(50) })
      const idle = asked
      await sleep(2_500)
      console.log(asked - idle)
      await keeper.withLock('asking', () => console.log(asked - idle))
      await keeper.close()`
    assert.equal((await outputOf(code, cluster.addresses)).stdout, '0\n1\n')
  })

  it('is not needed under the permissions of Node.js, which let a program read only its own files', async () => {
    const code = `
      const keeper = await (await import('lockkeeper')).connect('${served.address}', { connectTimeoutMs: 20_000 })
      await keeper.withLock('permitted', () => console.log('worked'))
      await keeper.close()`
    const readable = ['dist', 'node_modules', 'package.json'].map(
      (path) => `--allow-fs-read=${resolve(path)}`,
    )
    const flags = ['--permission', '--allow-net', ...readable, '--input-type=module']
    await using program = new Program(process.execPath, [...flags, '--eval', code])
    const { stdout, stderr } = await program.ended()
    assert.equal(stdout, 'worked\n', stderr)
  })

  it('finds certificates with a relative path after the program has changed its directory', async () => {
    await using cluster = await LocalCluster.start({ nodes: 1, isSecure: true })
    const code = `
      process.chdir(${JSON.stringify(cluster.tls)})
      const keeper = await open({ ttlMs: 6_000, tls: '.' })
      process.chdir('/')
      const lock = await keeper.lock('moved')
      block(8_000)
      console.log(lock.state)
      await keeper.close({ waitFor: 'work' })`
    assert.equal((await outputOf(code, cluster.addresses)).stdout, 'held\n')
  })

  it('starts with 400 MB of address space to spare', { skip: process.platform !== 'linux' }, async () => {
    const output = await outputOf(`
      import { execSync } from 'node:child_process'
      import { readFileSync } from 'node:fs'
      const keeper = await open()
      const usedKb = /VmSize:\\s*(\\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1]
      execSync('prlimit --core=0 --as=' + (usedKb * 1_024 + 400e6) + ' --pid ' + process.pid)
      const online = once(process, 'worker').then(([worker]) => once(worker, 'online'))
      await keeper.withLock('limited', () => online)
      await keeper.close()`)
    assert.equal(output.stderr, '')
  })

  it('ends without sessions, and starts again with the next grant', async () => {
    const output = await outputOf(`
      const alive = setInterval(() => {}, 1_000)
      for (const round of [0, 1]) {
        const keeper = await open()
        await keeper.withLock('again', () => {})
        await keeper.close()
        if (round === 0) await once(threads[0], 'exit')
      }
      clearInterval(alive)
      console.log(threads.length)`)
    assert.deepEqual(output, { stdout: '2\n', stderr: '' })
  })

  it('is reported once if it fails, and costs no lock', async () => {
    const { stdout, stderr } = await outputOf(`
      const [first, second] = [await open(), await open()]
      const lock = await first.lock('first')
      await threads[0].terminate()
      console.log(lock.state, (await second.lock('second')).state)
      await Promise.all([first.close(), second.close()])`)
    assert.equal(stdout, 'held held\n')
    assert.equal(stderr.match(/LOCKKEEPER_NO_THREAD/g).length, 1)
  })
})
