// runner: full-only

import assert from 'node:assert/strict'
import { cpSync, existsSync, readdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { initCertificates } from '../../src/cli/certificates/certificates.js'
import { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { runLocked } from '../../src/client/index.js'
import { Program } from '../support/harness/program.js'

const TOOLS = resolve('test/packaging/tools/node_modules')
const CLIENT = resolve('dist/packages/client/esm')
const skip = !existsSync(`${TOOLS}/@deno`) && 'needs "npm install --ignore-scripts" in test/packaging/tools'
const builtBy = (scope: string): string => join(TOOLS, scope, readdirSync(join(TOOLS, scope))[0]!)
const RUNTIMES = {
  Bun: () => [`${builtBy('@oven')}/bin/bun`],
  Deno: () => [`${builtBy('@deno')}/deno`, 'run', '-A'],
}

/** The uptime has whole seconds there. In this phase, a thread that went by it would be ahead of the holder. */
const STALLED_HOLDER = `
  const { uptime } = await import('node:os')
  const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
  const nextSecond = () => { for (const known = uptime(); uptime() === known; ) block(5) }
  nextSecond()
  block(600)
  const { connect } = await import(client)
  nextSecond()
  const lock = await (await connect(addresses, { ...options, ttlMs: 5_000, maxStallMs: 5_001 })).lock(name)
  const grantedAt = Date.now()
  console.log('held')
  let heldAt
  for (let now; (now = Date.now()), lock.state !== 'lost'; block(10)) heldAt = now
  console.log(JSON.stringify({ grantedAt, heldAt }))`

describe('the packed client in other runtimes, with TLS', { skip, concurrency: 2 }, () => {
  let cluster: LocalCluster
  let scripts = 0
  before(async () => {
    cluster = await LocalCluster.start({ nodes: 1, isSecure: true })
  })
  after(() => cluster?.stop())

  for (const [name, command] of Object.entries(RUNTIMES)) {
    const start = (code: string, tls = cluster.tls): Program => {
      const file = join(cluster.directory, `script-${++scripts}.mjs`)
      const given = {
        client: `${CLIENT}/index.js`,
        addresses: cluster.addresses,
        name,
        options: { tls, connectTimeoutMs: 60_000 },
      }
      writeFileSync(
        file,
        `const { ${Object.keys(given)} } = ${JSON.stringify(given)}\n${code}\nprocess.exit()`,
      )
      const [program, ...args] = command()
      return new Program(program, [...args, file], {
        env: { NO_COLOR: '1', DO_NOT_TRACK: '1', DENO_NO_UPDATE_CHECK: '1' },
      })
    }

    it(`renews for a blocked holder in ${name}, which still knows first of its loss (P6)`, async () => {
      await using holder = start(STALLED_HOLDER)
      await holder.line(/held/)
      const nextAt = await runLocked(cluster.addresses, name, { connect: { tls: cluster.tls } }, Date.now)
      const { grantedAt, heldAt } = JSON.parse((await holder.line(/heldAt/)).text)
      assert.ok(heldAt < nextAt, `it knew ${heldAt - nextAt} ms late`)
      assert.ok(heldAt - grantedAt > 5_000, 'the thread has not renewed')
    })

    it(`refuses a node of another authority in ${name}`, async () => {
      const other = await initCertificates(
        join(cluster.directory, 'node-1.yaml'),
        join(cluster.directory, name),
      )
      for (const file of ['tls.crt', 'tls.key']) cpSync(join(cluster.tls, file), join(other, file))
      const code = `await (await import(client)).connect(addresses, { ...options, connectTimeoutMs: 5_000 })`
      await using client = start(code, other)
      assert.match((await client.ended()).stderr, /ConnectError/)
    })

    if (name === 'Deno')
      it('has a thread in Deno with only the permissions that it needs', async () => {
        await using plain = await LocalCluster.start({ nodes: 1 })
        const file = join(plain.directory, 'permitted.mjs')
        const code = `
          const keeper = await (await import('${CLIENT}/index.js')).connect('${plain.addresses}')
          await keeper.withLock('permitted', () => console.log('worked'))
          await keeper.close()`
        writeFileSync(file, code)
        const allowed = ['--allow-net', '--allow-sys', '--allow-env=LOCKKEEPER_*', `--allow-read=${CLIENT}`]
        await using app = new Program(command()[0]!, ['run', '--no-prompt', ...allowed, file], {
          env: { NO_COLOR: '1', DENO_NO_UPDATE_CHECK: '1' },
        })
        assert.deepEqual(await app.ended(), { code: 0, stdout: 'worked\n', stderr: '' })
      })

    if (name === 'Bun')
      it('lends the lock of @Lock to an awaited call in Bun', async () => {
        await using app = start(`
          const { Lock, withKeeper } = await import('${CLIENT}/nestjs.js')
          const method = { async value(depth) { return depth === 0 ? 'borrowed' : await this.run(depth - 1) } }
          Lock('nested', { waitMs: 10_000 })(class {}.prototype, 'run', method)
          const keeper = await (await import(client)).connect(addresses, options)
          console.log(await withKeeper({ run: method.value }, keeper).run(2))`)
        assert.deepEqual(await app.ended(), { code: 0, stdout: 'borrowed\n', stderr: '' })
      })
  }
})
