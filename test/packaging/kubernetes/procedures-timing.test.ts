// runner: full-only

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { parse } from 'yaml'
import {
  addClientCertificate,
  addNodeCertificates,
  initCertificates,
} from '../../../src/cli/certificates/certificates.js'
import { connect } from '../../../src/client/index.js'
import { Operator } from '../../../src/client/reading/operator.js'
import { eventually } from '../../support/harness/eventually.js'
import { needsCommit, PREVIOUS } from '../../support/harness/released-build.js'
import { needs } from '../../support/needs.js'
import { CORE, ControlPlane, SOON_MS } from './control-plane.js'
import { Kubelet } from './kubelet.js'
import { addressOfPod, withAddresses } from './sandbox.js'

const RELEASE = PREVIOUS.commit
const CHART = 'cluster-configs/helm'
const ADDRESSES = [1, 2, 3].map((ordinal) => `${addressOfPod(ordinal)}:7101`)
const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount'
const USER = 'system:serviceaccount:default:default'
const skip =
  needs('helm', 'kubectl', 'kube-apiserver', 'kube-controller-manager', 'etcd') || needsCommit(RELEASE)

/** Holds one lock all the time, and takes another again and again. */
async function startClient(tls: string) {
  const keeper = await connect(ADDRESSES, { tls, ttlMs: 60_000, connectTimeoutMs: SOON_MS })
  const held = await keeper.lock('held')
  const tokens: number[] = []
  const failures: unknown[] = []
  let isStopped = false
  const work = (async () => {
    for (; !isStopped; await sleep(100))
      await keeper
        .withLock('busy', { waitMs: 30_000 }, async ({ token }) => void tokens.push(token))
        .catch((error) => failures.push(error))
  })()
  const assertServed = async () => {
    const { length } = tokens
    await eventually('a lock is granted', SOON_MS, () => tokens.length > length || failures[0])
    assert.deepEqual(failures, [])
    assert.notEqual(held.state, 'lost')
  }
  const stop = async () => {
    isStopped = true
    await work
    await keeper.close({ waitFor: 'work' })
  }
  return { keeper, tokens, assertServed, stop }
}

describe('the procedures of docs/operate/kubernetes.md, with the controllers of Kubernetes', { skip }, () => {
  let directory: string
  let plane: ControlPlane
  let kubelet: Kubelet
  let client: Awaited<ReturnType<typeof startClient>> | undefined
  let hasFailed = false
  const path = (name: string) => join(directory, name)

  async function succeed(line: string, ...more: string[]): Promise<string> {
    const { code, stdout, stderr } = await plane.run(...line.split(' '), ...more)
    assert.equal(code, 0, `${line}\n${stdout}${stderr}`)
    return stdout
  }

  const UPGRADE = `helm upgrade lockkeeper ${CHART} --reset-then-reuse-values --set rolloutCheckTimeout=1m`

  /** Resolves with the error of helm and what the check has printed. */
  async function refused(values: string): Promise<string> {
    const { generation } = (await statefulSet()).metadata
    const { code, stderr } = await plane.run(...UPGRADE.split(' '), '--set', values)
    assert.equal(code, 1)
    assert.equal((await statefulSet()).metadata.generation, generation)
    return [stderr, ...kubelet.events.splice(0)].join('\n')
  }

  const statefulSet = () => plane.call('GET', '/apis/apps/v1/namespaces/default/statefulsets/lockkeeper')

  /** Waits for the rollout, and for exactly these nodes as voters. Resolves with their member ids. */
  async function settled(count: number): Promise<number[]> {
    await succeed('kubectl rollout status statefulset/lockkeeper')
    const pods = Array.from({ length: count }, (_, k) => `lockkeeper-${k + 1}`)
    await eventually(`${pods} serve`, SOON_MS, () => isDeepStrictEqual(kubelet.serving, pods) || undefined)
    using operator = new Operator(ADDRESSES, path('certs/clients/admin'))
    return await eventually(`${count} nodes vote`, SOON_MS, async () => {
      const { members } = await operator.members(SOON_MS)
      const isDone = members.length === count && members.every(({ voter, connected }) => voter && connected)
      return isDone ? members.map(({ id }) => id) : await sleep(250)
    })
  }

  const stops = () => kubelet.events.filter((event) => event.startsWith('stopped'))

  async function writeConfig(values: string): Promise<string> {
    const manifest = await succeed(
      `helm template lockkeeper ${CHART} --set ${values},insecure=true -s templates/config.yaml`,
    )
    const config = parse(withAddresses(parse(manifest).data['lockkeeper.yaml']))
    writeFileSync(path('lockkeeper.yaml'), JSON.stringify(config))
    return path('lockkeeper.yaml')
  }

  async function writeSecret(): Promise<void> {
    const files = readdirSync(path('certs/nodes'), { recursive: true, encoding: 'utf8' })
      .filter((file) => file.includes('.'))
      .map((file) => `--from-file=${file.replaceAll('/', '-')}=${path('certs/nodes')}/${file}`)
    writeFileSync(
      path('secret.yaml'),
      await succeed('kubectl create secret generic tls --dry-run=client -o yaml', ...files),
    )
    await succeed('kubectl apply --server-side -f', path('secret.yaml'))
  }

  /** Each step builds on those before it. */
  function step(title: string, work: () => Promise<void>): void {
    it(title, async () => {
      assert.ok(!hasFailed, 'an earlier step has failed')
      hasFailed = true
      kubelet.events.length = 0
      kubelet.log.length = 0
      await work()
      await client?.assertServed()
      hasFailed = false
    })
  }

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'lockkeeper-kubernetes-'))
    plane = new ControlPlane(path('plane'))
    await plane.start()
    kubelet = new Kubelet(plane, path('pods'))
  })
  after(async () => {
    await client?.stop().catch(() => undefined)
    await kubelet?.[Symbol.asyncDispose]()
    if (hasFailed) console.error([...kubelet.events, ...kubelet.log].join('\n'))
    await plane[Symbol.asyncDispose]()
    rmSync(directory, { recursive: true })
  })

  step('begin with the chart of the last release', async () => {
    execFileSync('git', [
      'archive',
      '--output',
      path('chart.tgz'),
      '--prefix=lockkeeper/',
      `${RELEASE}:${CHART}`,
    ])
    await initCertificates(await writeConfig('clusterId=orders'), path('certs'))
    await writeSecret()
    await succeed('helm install lockkeeper --set clusterId=orders,tls.secret=tls', path('chart.tgz'))
    // Every pod runs the program of this checkout, whatever its image.
    for (const id of [1, 2]) await kubelet.exec(`lockkeeper-${id}`, 'lockkeeper init')
    assert.deepEqual(await settled(3), [1, 2, 3])
    client = await startClient(path('certs/clients/admin'))
  })

  step('take over its values', async () => {
    await succeed(`helm upgrade lockkeeper ${CHART} --reset-then-reuse-values --set rolloutCheckTimeout=1m`)
    assert.deepEqual(await settled(3), [1, 2, 3])
    assert.match(await refused('fullnameOverride=locks'), /would rename the StatefulSet/)
  })

  step('refuse an upgrade while a pod is down, and one that changes the id of the cluster', async () => {
    const bringBack = kubelet.takeDown('lockkeeper-1')
    await eventually('the node is down', SOON_MS, () => kubelet.serving.length === 2 || undefined)
    await client!.assertServed()
    assert.match(await refused('rolloutCheckTimeout=3s'), /node 1 is down, node 3 would be restarted/)
    assert.deepEqual(kubelet.serving, ['lockkeeper-2', 'lockkeeper-3'])
    bringBack()
    assert.match(await refused('clusterId=other'), /are of cluster 'orders', not 'other'/)
    await settled(3)
  })

  step(
    'upgrade in place, one pod at a time, to nodes that accept the tokens of service accounts',
    async () => {
      const keysUrl = `${plane.url}/openid/v1/jwks`
      const values = {
        config: {
          auth: {
            jwt: { issuer: plane.url, audience: 'locks', keysUrl, keysUrlTokenFile: `${ACCOUNT}/token` },
          },
        },
        podSpec: { automountServiceAccountToken: true },
        extraEnv: [{ name: 'NODE_EXTRA_CA_CERTS', value: `${ACCOUNT}/ca.crt` }],
        backup: {
          schedule: '0 * * * *',
          keep: 2,
          tlsSecret: 'backup',
          volume: { hostPath: { path: path('backups') } },
        },
      }
      writeFileSync(path('values.json'), JSON.stringify(values))
      await succeed(`${UPGRADE} --values`, path('values.json'))
      assert.deepEqual(await settled(3), [1, 2, 3])
      assert.deepEqual(
        stops(),
        [3, 2, 1].map((ordinal) => `stopped lockkeeper-${ordinal} next to 2`),
      )

      await kubelet.exec(
        'lockkeeper-1',
        `lockkeeper user set ${USER} --role client --connect ${ADDRESSES} --tls ${path('certs/clients/admin')}`,
      )
      const { status } = await plane.call('POST', `${CORE}/serviceaccounts/default/token`, {
        spec: { audiences: ['locks'] },
      })
      cpSync(path('certs/clients/admin/ca.crt'), path('only-ca/ca.crt'))
      const options = { tls: path('only-ca'), token: status.token, ttlMs: 60_000, connectTimeoutMs: SOON_MS }
      await using keeper = await connect(ADDRESSES, options)
      assert.equal((await keeper.lock('account')).state, 'held')
    },
  )

  step('grow to five nodes once they have certificates, and restart none', async () => {
    assert.match(await refused('nodes=5'), /the Secret tls has no certificates for node 4/)
    const config = await writeConfig('clusterId=orders,nodes=5')
    for (const id of [4, 5]) await addNodeCertificates(config, id, path('certs'))
    await writeSecret()
    await succeed(`${UPGRADE} --set nodes=5 --wait`)
    assert.deepEqual(await settled(5), [1, 2, 3, 4, 5])
    assert.deepEqual(stops(), [])
  })

  step('shrink to three nodes, and remove the members before their pods', async () => {
    await succeed(`${UPGRADE} --set nodes=3`)
    assert.deepEqual(await settled(3), [1, 2, 3])
    const order = kubelet.events.flatMap(
      (event) => /^(Removed node|stopped lockkeeper-)\s?\d/.exec(event)?.[0] ?? [],
    )
    assert.deepEqual(order.slice(0, 2), ['Removed node 4', 'Removed node 5'])
    assert.deepEqual(order.slice(2).sort(), ['stopped lockkeeper-4', 'stopped lockkeeper-5'])
  })

  step('grow again, with the old volume of one node and without that of the other', async () => {
    await succeed('kubectl delete pvc data-lockkeeper-5')
    await succeed(`${UPGRADE} --set nodes=5`)
    assert.deepEqual(await settled(5), [1, 2, 3, 4, 1005])
    assert.deepEqual(stops(), [])
  })

  step('replace a volume', async () => {
    await succeed('kubectl delete pvc/data-lockkeeper-2 pod/lockkeeper-2')
    assert.deepEqual(await settled(5), [1, 3, 4, 1002, 1005])
  })

  step('restore a scheduled backup as a new cluster with greater tokens', async () => {
    await client!.keeper.once('paid', () => 'before the backup', { ttl: '1h' })
    mkdirSync(path('backups/orders'), { recursive: true })
    for (const year of [2001, 2002]) writeFileSync(path(`backups/orders/lockkeeper-${year}0101T000000Z`), '')
    await succeed(
      'kubectl create secret generic backup --from-file',
      await addClientCertificate('backup', path('certs'), ['backup']),
    )
    await succeed('kubectl create job now --from=cronjob/lockkeeper-backup')
    await succeed('kubectl wait --for=condition=complete --timeout=2m job/now')
    const [older, file, ...more] = readdirSync(path('backups/orders')).sort()
    assert.deepEqual([older, more], ['lockkeeper-20020101T000000Z', []])

    await client!.assertServed()
    const { tokens, stop } = client!
    await stop()
    client = undefined
    assert.deepEqual(
      tokens,
      [...new Set(tokens)].sort((a, b) => a - b),
    )
    writeFileSync(path('values.yaml'), await succeed('helm get values lockkeeper -o yaml'))
    await succeed('helm uninstall lockkeeper')
    await succeed(
      'kubectl delete pvc -l app.kubernetes.io/name=lockkeeper,app.kubernetes.io/instance=lockkeeper',
    )
    rmSync(path('certs/nodes'), { recursive: true })
    const config = await writeConfig('clusterId=orders-2')
    for (const id of [1, 2, 3]) await addNodeCertificates(config, id, path('certs'))
    await writeSecret()
    const values = `clusterId=orders-2,nodes=3,restore.volume.hostPath.path=${path('backups')}`
    await succeed(`helm install lockkeeper ${CHART} --set ${values} --values`, path('values.yaml'))
    for (const id of [1, 2])
      await kubelet.exec(`lockkeeper-${id}`, `/app/scripts/container-start restore /backups/orders/${file}`)
    assert.deepEqual(await settled(3), [1, 2, 3])

    client = await startClient(path('certs/clients/admin'))
    await succeed(`${UPGRADE} --set restore.volume=null`)
    assert.deepEqual(await settled(3), [1, 2, 3])
    assert.ok(client.tokens[0]! > tokens.at(-1)!)
    assert.equal(await client.keeper.once('paid', () => 'again', { ttl: '1h' }), 'before the backup')
  })
})
