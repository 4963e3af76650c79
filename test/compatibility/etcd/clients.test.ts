import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { Etcd3, EtcdLockFailedError } from 'etcd3'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { createConnector } from '../../../src/client/connection/connector.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { fullTest } from '../../support/full-run.js'
import { Cli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import type { Program } from '../../support/harness/program.js'
import { needs } from '../../support/needs.js'
import { PageProject } from '../../support/page-project.js'
import { etcd, untilReady } from '../migrating/old-systems.js'
import {
  buildGo,
  CURRENT_ETCDCTL,
  GRPCIO_PATH,
  NO_CURRENT_CLIENTS,
  NO_GO,
  needsModules,
  PYTHON,
  programPath,
} from './programs.js'

const WAIT_MS = 30_000
const NO_ETCDCTL = needs('etcdctl')

describe('the clients of etcd', () => {
  const project = new PageProject('docs/use/etcd.md')
  let cluster: LocalCluster
  let keeper: Keeper
  before(async () => {
    cluster = await LocalCluster.start()
    keeper = await connect(cluster.addresses, { ttlMs: 60_000 })
  })
  after(async () => {
    await keeper?.close({ waitFor: 'work' })
    await cluster?.stop()
    project[Symbol.dispose]()
  })

  const start = (...command: string[]) => project.start(command, { ETCDCTL_ENDPOINTS: cluster.addresses })
  const until = (what: string, isTrue: () => boolean | Promise<boolean>) =>
    eventually(what, WAIT_MS, async () => (await isTrue()) || undefined)
  const untilWaiters = (name: string, count: number) =>
    until(`${name} has ${count} waiters`, async () => (await keeper.get(name)).waiters.length === count)

  async function outputOf(program: Program): Promise<string> {
    await using _ = program
    const { code, stdout, stderr } = await program.ended(90_000)
    assert.equal(code, 0, stdout + stderr)
    return stdout
  }

  it('Go’s recipes and the Lock and Election services get the same replies as from etcd', {
    skip: NO_GO || needs('etcd', 'etcdctl'),
  }, async () => {
    const system = await etcd(project)
    await using _ = system.server
    const recipes = await buildGo(programPath('recipes.go'), project.directory)
    await untilReady(project, system)
    const expected = await outputOf(start(recipes, system.env.ETCDCTL_ENDPOINTS!))
    assert.match(expected, /^a key twice: etcdserver: duplicate key/m)
    const [follower] = cluster.others((await cluster.leader()).id)
    assert.equal(await outputOf(start(recipes, cluster.clientAddress(follower!.id))), expected)
  })

  it('etcdctl lock waits in the queue of native clients, and its revision is a token among theirs', {
    skip: NO_ETCDCTL,
  }, async () => {
    const first = await keeper.lock('ctl')
    const waiter = start('etcdctl', 'lock', 'ctl', 'printenv', 'ETCD_LOCK_REV')
    await untilWaiters('ctl', 1)
    const urgent = keeper.lock('ctl', { priority: 1 })
    await untilWaiters('ctl', 2)
    const last = keeper.lock('ctl')
    await untilWaiters('ctl', 3)
    await first.release()
    const second = await urgent
    await second.release({ cooldownMs: 300 })
    const revision = Number(await outputOf(waiter))
    await using third = await last
    assert.ok(second.token < revision && revision < third.token, `${[second.token, revision, third.token]}`)
  })

  it('etcdctl elect sees a native leader, and is elected after it', { skip: NO_ETCDCTL }, async () => {
    const native = await keeper.election('ctl-chief').campaign('native')
    await using listener = start('etcdctl', 'elect', '--listen', 'ctl-chief')
    await listener.line(/^native$/)
    await using candidate = start('etcdctl', 'elect', 'ctl-chief', 'candidate')
    await untilWaiters('ctl-chief', 1)
    await native.proclaim('still native')
    await listener.line(/^still native$/)
    assert.deepEqual(candidate.lines, [])
    await native.resign()
    await Promise.all([candidate.line(/^candidate$/), listener.line(/^candidate$/)])
    assert.equal((await keeper.get('ctl-chief')).holders[0]!.data, 'candidate')
  })

  it('etcdctl finds the nodes healthy, and lists them', { skip: NO_ETCDCTL }, async () => {
    await outputOf(start('etcdctl', 'endpoint', 'health', '--cluster'))
    const { members } = JSON.parse(await outputOf(start('etcdctl', 'member', 'list', '-w', 'json')))
    assert.deepEqual(
      members.flatMap(({ clientURLs }: { clientURLs: string[] }) => clientURLs),
      cluster.clientAddresses.map((address) => `http://${address}`),
    )
    const statuses = await outputOf(start('etcdctl', 'endpoint', 'status'))
    const leaders = statuses.split('\n').filter((line) => line.split(', ')[4] === 'true')
    assert.deepEqual(
      leaders.map((line) => Number(line.split(', ')[1])),
      [(await cluster.leader()).id],
    )
  })

  it('the current etcdctl locks, prints the status in each format, and marks learners', {
    skip: NO_CURRENT_CLIENTS,
  }, async (t) => {
    const etcdctl = (...args: string[]) =>
      outputOf(
        project.start([CURRENT_ETCDCTL, '--dial-timeout=30s', ...args], {
          ETCDCTL_ENDPOINTS: `http://${cluster.clientAddress(1)}`,
        }),
      )
    assert.equal(await etcdctl('lock', 'current', 'echo', 'held'), 'held\n')
    await etcdctl('endpoint', 'health', '--cluster')
    for (const format of ['simple', 'table', 'fields', 'json'])
      assert.match(await etcdctl('endpoint', 'status', '--cluster', '-w', format), /3\.5\.0/)
    const connector = createConnector()
    t.after(() => connector.close())
    const [peerAddress, clientAddress] = (await freeAddresses(2)) as [string, string]
    await connector.call(
      cluster.clientAddress(1),
      'addMember',
      { id: 4, peerAddress, clientAddress },
      WAIT_MS,
    )
    const members = await etcdctl('member', 'list')
    await connector.call(cluster.clientAddress(1), 'removeMember', { id: 4 }, WAIT_MS)
    assert.deepEqual(members.match(/\w+$/gm), ['false', 'false', 'false', 'true'])
    assert.ok(members.includes(`node-4, http://${peerAddress}, http://${clientAddress}`), members)
  })

  fullTest(
    'grpcio reconnects to a restarted node without waiting for its connect timeout of 20 s',
    {
      skip: NO_CURRENT_CLIENTS,
    },
    async () => {
      await using single = await LocalCluster.start({ nodes: 1 })
      await using client = project.start(['python3', programPath('reconnect.py'), single.addresses], {
        PYTHONPATH: GRPCIO_PATH,
      })
      await client.line(/^up$/)
      for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
        const from = client.lines.length
        await single.node(1).kill(signal)
        await client.line(/^down$/, from)
        await single.node(1).start()
        await eventually(
          `grpcio is back after ${signal}`,
          10_000,
          () => client.lines.at(-1)!.text === 'up' || undefined,
        )
      }
    },
  )

  it('etcdctl locks over TLS, with a certificate or with a token as its password', {
    skip: NO_ETCDCTL,
  }, async () => {
    await using secure = await LocalCluster.start({ nodes: 1, isSecure: true })
    const lockkeeper = (...args: string[]) =>
      outputOf(new Cli(args, { LOCKKEEPER_ADDRESSES: secure.addresses, LOCKKEEPER_TLS: secure.tls }))
    await lockkeeper('user', 'set', 'ann', '--role', 'admin')
    await lockkeeper('auth', 'enable')
    const token = (await lockkeeper('token', 'create', 'ann')).trim()
    const env = {
      ETCDCTL_ENDPOINTS: `https://${secure.addresses}`,
      ETCDCTL_CACERT: join(secure.tls, 'ca.crt'),
    }
    const etcdctl = (...args: string[]) => project.start(['etcdctl', '--dial-timeout=30s', ...args], env)
    const certificate = ['--cert', join(secure.tls, 'tls.crt'), '--key', join(secure.tls, 'tls.key')]
    for (const credential of [certificate, ['--user', `anybody:${token}`]])
      assert.equal(await outputOf(etcdctl(...credential, 'lock', 'secure', 'echo', 'held')), 'held\n')
    assert.match(await outputOf(etcdctl(...certificate, 'member', 'list')), /https:\/\/127/)
    await using refused = etcdctl('--user', 'ann:wrong', 'lock', 'secure', 'echo', 'held')
    assert.match((await refused.ended()).stderr, /authentication failed/)
  })

  it('npm’s etcd3 locks and elects', async (t) => {
    const client = new Etcd3({ hosts: [...cluster.clientAddresses] })
    t.after(() => client.close())
    await client.lock('npm').do(async () => {
      assert.equal(await keeper.tryLock('npm'), null)
      await assert.rejects(client.lock('npm').acquire(), EtcdLockFailedError)
    })
    await keeper.withLock('npm', () => assert.rejects(client.lock('npm').acquire(), EtcdLockFailedError))

    const election = client.election('npm')
    const observer = await election.observe()
    const observes = (value: string) => until(`${value} is observed`, () => observer.leader() === value)
    const native = await keeper.election('election/npm').campaign('native')
    const first = election.campaign('first').wait()
    await Promise.all([observes('native'), untilWaiters('election/npm', 1)])
    const second = election.campaign('second').wait()
    await untilWaiters('election/npm', 2)
    await native.resign()
    await (await first).proclaim('first again')
    await observes('first again')
    await (await first).resign()
    await Promise.all([second, observes('second')])
    assert.equal(await election.leader(), 'second')
    await observer.cancel()
    await (await second).resign()
  })

  it('python-etcd3 takes a lock only if it is free', { skip: needsModules('etcd3') }, async () => {
    await using _ = await keeper.lock('/locks/python/native')
    const output = await outputOf(start(PYTHON, programPath('try-lock.py'), cluster.clientAddress(1)))
    assert.equal(output, 'True True 60\nFalse False False\nTrue True True\nFalse False False\n')
  })

  for (const [file, skip] of [
    ['lock.sh', NO_ETCDCTL],
    ['lock.go', NO_GO],
  ] as const)
    it(`${file} of docs/use/etcd.md prints a token among those of native clients`, { skip }, async () => {
      const command =
        file === 'lock.sh' ? ['sh', file] : [await buildGo(join(project.directory, file), project.directory)]
      const earlier = await keeper.lock('orders/42')
      const program = start(...command)
      await untilWaiters('orders/42', 1)
      await earlier.release()
      const token = Number(/^only me, with fencing token (\d+)\n$/.exec(await outputOf(program))![1])
      await using later = await keeper.lock('orders/42')
      assert.ok(earlier.token < token && token < later.token)
    })

  fullTest(
    'Vault, configured as in docs/use/etcd.md, fails over to its standby',
    {
      skip: needs('vault'),
    },
    async () => {
      assert.deepEqual([...project.files.keys()], ['lock.sh', 'lock.go', 'vault.hcl', 'EtcdLease.java'])
      const urls = cluster.clientAddresses.map((address) => `http://${address}`).join()
      project.write('ha.hcl', project.files.get('vault.hcl')!.replace(/"http:.*"/, `"${urls}"`))
      const [one, two] = (await freeAddresses(2)) as [string, string]
      const startVault = (address: string, file: string) => {
        const listener = { tcp: { address, tls_disable: true } }
        const storage = { file: { path: 'vault-data' } }
        const config = {
          listener,
          storage,
          api_addr: `http://${address}`,
          disable_mlock: true,
          disable_clustering: true,
        }
        project.write(file, JSON.stringify(config))
        return start('vault', 'server', '-config=ha.hcl', `-config=${file}`)
      }
      const call = (address: string, path: string, body?: object) =>
        eventually(`Vault replies to ${path}`, 90_000, () =>
          fetch(
            `http://${address}/v1/sys/${path}`,
            body && { method: 'PUT', body: JSON.stringify(body) },
          ).then(
            (response) => (response.ok ? (response.json() as Promise<Record<string, unknown>>) : undefined),
            () => undefined,
          ),
        )
      const leaderIs = (asked: string, active: string) =>
        until(
          `${active} is active`,
          async () => (await call(asked, 'leader')).leader_address === `http://${active}`,
        )
      await using active = startVault(one, 'one.json')
      const [key] = (await call(one, 'init', { secret_shares: 1, secret_threshold: 1 })).keys as string[]
      await call(one, 'unseal', { key })
      await leaderIs(one, one)
      await using _ = startVault(two, 'two.json')
      await call(two, 'unseal', { key })
      await leaderIs(two, one)
      await untilWaiters('/vault/core/lock', 1)
      active.signal('SIGKILL')
      await leaderIs(two, two)
      assert.equal((await call(two, 'leader')).is_self, true)
    },
  )
})
