// runner: full-only

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { createConnector } from '../../../src/client/connection/connector.js'
import { connect } from '../../../src/client/index.js'
import { firstTokenAt } from '../../../src/machine/cluster/founding.js'
import { eventually } from '../../support/harness/eventually.js'
import { needs } from '../../support/needs.js'
import { ControlPlane, SOON_MS } from './control-plane.js'
import { Kubelet } from './kubelet.js'
import { addressOfPod } from './sandbox.js'

const ADDRESS = `${addressOfPod(1)}:7101`
const skip = needs('helm', 'kubectl', 'kube-apiserver', 'kube-controller-manager', 'etcd')

test('the chart begins with tokens from the clock, and then creates no second cluster on an empty volume', {
  skip,
}, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'lockkeeper-kubernetes-'))
  const connector = createConnector()
  t.after(() => {
    connector.close()
    rmSync(directory, { recursive: true })
  })
  await using plane = new ControlPlane(join(directory, 'plane'))
  await plane.start()
  await using kubelet = new Kubelet(plane, join(directory, 'pods'))
  async function succeed(line: string): Promise<void> {
    const { code, stderr } = await plane.run(...line.split(' '))
    assert.equal(code, 0, [stderr, ...kubelet.log].join('\n'))
  }

  const tokenMin = firstTokenAt(Date.now())
  const values = 'clusterId=orders,nodes=1,insecure=true'
  await succeed(`helm install lockkeeper cluster-configs/helm --set ${values}`)
  await kubelet.exec('lockkeeper-1', 'lockkeeper init')
  await succeed('kubectl wait --for=condition=complete job --all --timeout=100s')
  {
    await using keeper = await connect(ADDRESS)
    assert.ok(await keeper.withLock('payout', ({ token }) => token > tokenMin))
  }

  await succeed('kubectl delete pvc/data-lockkeeper-1 pod/lockkeeper-1')
  const status = await eventually('the new pod replies', SOON_MS, () =>
    connector.call(ADDRESS, 'getStatus', {}, 2_000).catch(() => sleep(250)),
  )
  assert.deepEqual([status.commitIndex, status.topology?.members], [0, []])
  // The check before a rollout passes.
  await succeed('helm upgrade lockkeeper cluster-configs/helm --reset-then-reuse-values')
})
