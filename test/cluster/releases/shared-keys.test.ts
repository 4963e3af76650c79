// runner: full-only
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { MAIN } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { Program } from '../../support/harness/program.js'
import { needsCommit, ReleasedBuild } from '../../support/harness/released-build.js'

const CALLER = fileURLToPath(new URL('killed-caller.js', import.meta.url))
const NEW_CLIENT = new URL('../../../src/client/index.js', import.meta.url).href
/** The last release whose clients kept the record of a key in names next to it. */
const RELEASE_0_9 = '4e3e7ef9'
const WITHIN_MS = 60_000
const OPTIONS = { ttlMs: WITHIN_MS, connectTimeoutMs: WITHIN_MS }

/** Kills a caller in place of passing on its message with this number, which counts requests and replies. Resolves with false if it had fewer. */
async function killAt(step: number, node: string, client: string, ...args: string[]): Promise<boolean> {
  let left = Number.POSITIVE_INFINITY
  const pass = (from: Socket, to: Socket): void => {
    from.on('data', (chunk) => (left-- > 0 ? to.write(chunk) : caller.signal('SIGKILL')))
    from.on('error', () => undefined).on('close', () => to.destroy())
  }
  const [host, port] = node.split(':')
  const relay = createServer((near) => {
    const far = createConnection(Number(port), host)
    pass(near, far)
    pass(far, near)
  })
  await once(relay.listen(0, '127.0.0.1').unref(), 'listening')
  const address = `127.0.0.1:${(relay.address() as AddressInfo).port}`
  await using caller = new Program(process.execPath, [CALLER, client, address, ...args])
  await caller.line(/^connected$/)
  left = step
  caller.signal('SIGUSR2')
  const { stdout } = await caller.ended(WITHIN_MS)
  relay.close()
  return !stdout.includes('returned')
}

async function run(main: string, ...args: string[]): Promise<void> {
  await using cli = new Program(process.execPath, [main, ...args])
  const { code, stderr } = await cli.ended(WITHIN_MS)
  assert.equal(code, 0, `${args.join(' ')}: ${stderr}`)
}

test('the keys of 0.9.0 hold through an upgrade and a restore, and no killed work runs twice', {
  skip: needsCommit(RELEASE_0_9),
  timeout: 600_000,
}, async () => {
  await using old = await ReleasedBuild.of(RELEASE_0_9)
  const oldClient = pathToFileURL(join(old.directory, 'dist/src/client/index.js')).href
  await using cluster = await LocalCluster.create()
  await Promise.all(cluster.nodes.map((node) => node.start({}, old.main)))
  const ledger = join(cluster.directory, 'ledger')
  writeFileSync(ledger, '')
  const keys: string[] = []
  const killAtEachStep = async (prefix: string, client: string): Promise<void> => {
    const address = cluster.clientAddress((await cluster.settled()).id)
    for (let step = 0; ; step++) {
      keys.push(`${prefix}/${step}`)
      if (!(await killAt(step, address, client, keys.at(-1)!, ledger))) return assert.ok(step >= 4)
    }
  }
  const outcomeOf = (keeper: Keeper, key: string, strict = true): Promise<string> => {
    const charge = (): string => {
      appendFileSync(ledger, `${key}\n`)
      return 'second'
    }
    return keeper.once(key, charge, { ttl: '1h', strict }).catch(({ outcome }) => outcome)
  }
  const upgrade = async (id: number): Promise<void> => {
    await cluster.node(id).stop()
    await cluster.node(id).start()
  }

  await cluster.leader()
  await using early = await (await old.client()).connect(cluster.addresses, OPTIONS)
  for (const key of ['done', 'not-done', 'open'])
    await assert.rejects(early.once(key, () => assert.fail(), { ttl: '1h', strict: true }))
  await early.lock('lost#running', { lockDelayMs: 3_600_000 })
  await early.forceRelease('lost#running')
  await run(old.main, '--connect', cluster.addresses, 'settle', 'done', '--done', '--result', '"settled"')
  await run(old.main, '--connect', cluster.addresses, 'settle', 'not-done', '--not-done')
  const backup = join(cluster.directory, 'backup')
  await run(old.main, '--connect', cluster.addresses, 'backup', backup)
  const assertHonoured = async (keeper: Keeper): Promise<void> => {
    const outcomes = ['done', 'open', 'lost'].map((key) => outcomeOf(keeper, key, false))
    assert.deepEqual(await Promise.all(outcomes), ['settled', 'unknown', 'unknown'])
    assert.equal(await keeper.once('not-done', () => 'again', { ttl: '1h' }), 'again')
  }

  await killAtEachStep('old', oldClient)
  for (const id of [1, 2, 3]) await upgrade(id)
  await using late = await connect(cluster.addresses, OPTIONS)
  await hasAllFeatures(late)
  await assert.rejects(early.once('refused', assert.fail, { ttl: '1h' }), /a client of 0\.10\.0 or later/)
  await killAtEachStep('new', NEW_CLIENT)

  await assertHonoured(late)
  const outcomes = await Promise.all(
    keys.map((key) => Promise.all([outcomeOf(late, key), outcomeOf(late, key)])),
  )
  for (const [k, key] of keys.entries())
    assert.deepEqual(
      [outcomes[k]![1], await outcomeOf(late, key, false)],
      [outcomes[k]![0], outcomes[k]![0]],
      key,
    )
  assert.deepEqual(new Set(outcomes.flat()), new Set(['first', 'second', 'unknown']))
  const charged = readFileSync(ledger, 'utf8').split('\n')
  assert.deepEqual(charged, [...new Set(charged)])

  await using restored = await LocalCluster.create({ clusterId: 'restored', nodes: 1 })
  await run(MAIN, 'restore', backup, '--config', join(restored.directory, 'node-1.yaml'), '--node', '1')
  await restored.node(1).start()
  await using keeper = await connect(restored.addresses, OPTIONS)
  await hasAllFeatures(keeper)
  await assertHonoured(keeper)
  await run(MAIN, '--connect', restored.addresses, 'settle', 'lost', '--not-done')
  assert.equal(await outcomeOf(keeper, 'lost'), 'second')
})

function hasAllFeatures(keeper: Keeper): Promise<unknown> {
  const probe = async () => (await keeper.status()).featureLevel === FEATURE_LEVEL || undefined
  return eventually('the feature level rises', WITHIN_MS, probe)
}
