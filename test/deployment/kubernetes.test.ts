import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { ServiceMonitor } from '@kubernetes-models/prometheus-operator/monitoring.coreos.com/v1'
import { StatefulSet } from 'kubernetes-models/apps/v1'
import { NetworkPolicy } from 'kubernetes-models/networking.k8s.io/v1'
import { PodDisruptionBudget } from 'kubernetes-models/policy/v1'
import { ConfigMap, Service } from 'kubernetes-models/v1'
import { parseAllDocuments } from 'yaml'
import { loadCluster } from '../../src/platform/config.js'
import { needs } from '../needs.js'
import { readText } from '../tidy/files.js'

const MODELS = { StatefulSet, NetworkPolicy, PodDisruptionBudget, ConfigMap, Service }
const MANIFESTS = 'cluster-configs/kubernetes.yaml'
const HELM = ['template', 'lockkeeper', 'cluster-configs/helm', '--namespace', 'default']
const NO_HELM = needs('helm')

function render(...values: readonly string[]) {
  return spawnSync('helm', [...HELM, ...values.flatMap((value) => ['--set', value])], { encoding: 'utf8' })
}

function objectsIn(text: string) {
  return parseAllDocuments(text).map((document) => document.toJS())
}

describe('the manifests for Kubernetes', () => {
  const objects = objectsIn(readText(MANIFESTS))
  const find = (kind: keyof typeof MODELS) => objects.find((object) => object.kind === kind)

  it('are valid as Kubernetes defines them', () => {
    assert.deepEqual([...new Set(objects.map(({ kind }) => kind))].sort(), Object.keys(MODELS).sort())
    for (const object of objects) new MODELS[object.kind as keyof typeof MODELS](object).validate()
  })

  it('have a configuration that nodes accept, and a node for each pod', () => {
    const directory = mkdtempSync(join(tmpdir(), 'lockkeeper-kubernetes-'))
    const file = join(directory, 'lockkeeper.yaml')
    writeFileSync(file, find('ConfigMap').data['lockkeeper.yaml'])
    const { nodes } = loadCluster(file)
    rmSync(directory, { recursive: true })
    const { replicas, ordinals, serviceName } = find('StatefulSet').spec
    assert.deepEqual(
      nodes.map(({ id, client }) => [id, client]),
      Array.from({ length: replicas }, (_, k) => {
        const id = ordinals.start + k
        return [id, `lockkeeper-${id}.${serviceName}.default.svc.cluster.local:7101`]
      }),
    )
  })

  it('are what the chart makes', { skip: NO_HELM }, () => {
    const { stdout } = render('clusterId=orders', 'tls.secret=lockkeeper-tls')
    assert.equal(readText(MANIFESTS).split('\n').slice(1).join('\n'), stdout)
  })

  it('are valid with all options of the chart, and give the alerts their job', { skip: NO_HELM }, () => {
    const options = ['nodes=5', 'join=true', 'storage.className=fast', 'podSpec.nodeSelector.disk=ssd']
    const metrics = ['serviceMonitor=true', 'tls.metricsSecret=c']
    const all = objectsIn(render('clusterId=a', 'tls.secret=b', ...options, ...metrics).stdout)
    const models = { ...MODELS, ServiceMonitor }
    for (const object of all) new models[object.kind as keyof typeof models](object).validate()
    const { jobLabel } = all.find(({ kind }) => kind === 'ServiceMonitor').spec
    assert.equal(find('Service').metadata.labels[jobLabel], 'lockkeeper')
  })

  it('need no second rollout after the first start', { skip: NO_HELM }, () => {
    const joined = objectsIn(render('clusterId=orders', 'tls.secret=lockkeeper-tls', 'join=true').stdout)
    const changed = joined.filter((object, index) => !isDeepStrictEqual(object, objects[index]))
    assert.deepEqual(
      changed.map(({ kind, data }) => [kind, data?.join]),
      [['ConfigMap', 'true']],
    )
  })

  it('are refused by the chart without a name for the cluster, and without TLS', { skip: NO_HELM }, () => {
    const problemOf = (...values: string[]): string => render(...values).stderr
    assert.match(problemOf('clusterId=a', 'tls.secret=b', 'serviceMonitor=true'), /set tls\.metricsSecret/)
    assert.match(problemOf('insecure=true'), /set clusterId/)
    assert.match(problemOf('clusterId=a'), /set tls\.secret, or insecure=true/)
    assert.equal(problemOf('clusterId=a', 'insecure=true'), '')
  })
})
