// runner: full-only

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { test } from 'node:test'
import type { IContainer, IPod } from 'kubernetes-models/v1'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { ask } from '../../cluster/jobs/sidecar-process.js'
import { eventually } from '../../support/harness/eventually.js'
import type { Program } from '../../support/harness/program.js'
import { needs } from '../../support/needs.js'
import { CORE, ControlPlane, SOON_MS } from './control-plane.js'
import { PodSandbox } from './sandbox.js'

const skip = needs('kubectl', 'kube-apiserver', 'kube-controller-manager', 'etcd')

test('the Service of the recipe selects only the pod that leads', { skip }, async (t) => {
  const cluster = await LocalCluster.start({ nodes: 1 })
  t.after(() => cluster.stop())
  await using keeper = await connect(cluster.addresses)
  await using plane = new ControlPlane(join(cluster.directory, 'plane'))
  await plane.start()
  const applied = await plane.run('kubectl', 'apply', '-f', 'cluster-configs/sidecar/kubernetes.yaml')
  assert.equal(applied.code, 0, applied.stderr)
  const { template } = (await plane.call('GET', '/apis/apps/v1/namespaces/default/deployments/web')).spec
  const { selector } = (await plane.call('GET', `${CORE}/services/web`)).spec

  /** Takes the place of the Deployment's controller, the kubelet and the user's program. */
  async function startPod(index: number): Promise<Program> {
    const labels = { ...template.metadata.labels, 'apps.kubernetes.io/pod-index': String(index) }
    const metadata = { name: `web-${index}`, labels }
    const pod: IPod = await plane.call('POST', `${CORE}/pods`, { metadata, spec: template.spec })
    const sandbox = new PodSandbox(plane, pod, join(cluster.directory, 'pods'))
    const server = createServer((_, response) => response.end()).listen(8080, sandbox.ip)
    await once(server, 'listening')
    const container: IContainer = JSON.parse(
      JSON.stringify(pod.spec!.containers[1])
        .replace('127.0.0.1:8080', `${sandbox.ip}:8080`)
        .replace('lockkeeper:7101', cluster.addresses),
    )
    const program = await sandbox.start(container)
    t.after(() => program[Symbol.asyncDispose]().finally(() => server.close()))
    const { path, port } = container.livenessProbe!.httpGet!
    await eventually(
      'it is alive',
      SOON_MS,
      async () => (await ask(`http://${sandbox.ip}:${port}${path}`))?.status === 200 || undefined,
    )
    return program
  }
  const query = Object.entries(selector).map((pair) => pair.join('='))
  const selects = (name: string) =>
    eventually(`the Service selects "${name}"`, SOON_MS, async () => {
      const { items } = await plane.call(
        'GET',
        `${CORE}/pods?labelSelector=${encodeURIComponent(query.join())}`,
      )
      assert.ok(items.length <= 1)
      return (items[0]?.metadata.name ?? '') === name || undefined
    })
  const hasStandby = () =>
    eventually('a pod stands by', SOON_MS, async () => (await keeper.get('web')).waiters[0])

  const first = await startPod(1)
  await selects('web-1')
  const second = await startPod(2)
  await hasStandby()
  await selects('web-1')
  await keeper.requestRelease('web')
  await selects('web-2')
  await hasStandby()
  second.signal('SIGKILL')
  await selects('web-1')
  first.signal('SIGTERM')
  const { code, stderr } = await first.ended()
  assert.equal(code, 0, stderr)
  await selects('')
})
