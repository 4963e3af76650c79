// runner: full-only

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { promisify } from 'node:util'
import { needs } from '../../support/needs.js'

const KINDS = {
  apps: 'StatefulSet',
  batch: 'Job',
  policy: 'PodDisruptionBudget',
  'networking.k8s.io': 'NetworkPolicy',
}

function resourcesOf(groupVersion: string, ...kinds: string[]) {
  const resources = kinds.map((kind) => ({
    name: `${kind.toLowerCase()}s`,
    kind,
    namespaced: true,
    verbs: ['get', 'list'],
  }))
  return { kind: 'APIResourceList', groupVersion, resources }
}

const LIVE = {
  metadata: {
    name: 'lockkeeper',
    labels: { 'app.kubernetes.io/name': 'lockkeeper' },
    annotations: { 'meta.helm.sh/release-name': 'lockkeeper' },
  },
}
const UPGRADE = 'template --is-upgrade --dry-run=server --disable-openapi-validation'

/** What an API server has of an installed release. */
const OBJECTS = {
  '/version': { major: '1', minor: '33', gitVersion: 'v1.33.0' },
  '/api': { kind: 'APIVersions', versions: ['v1'] },
  '/api/v1': resourcesOf('v1', 'ConfigMap', 'Service'),
  '/apis': {
    kind: 'APIGroupList',
    groups: Object.keys(KINDS).map((name) => ({
      name,
      versions: [{ groupVersion: `${name}/v1`, version: 'v1' }],
    })),
  },
  ...Object.fromEntries(
    Object.entries(KINDS).map(([name, kind]) => [
      `/apis/${name}/v1`,
      resourcesOf(`${name}/v1`, ...kind.split(' ')),
    ]),
  ),
  '/apis/apps/v1/namespaces/default/statefulsets': {
    apiVersion: 'apps/v1',
    kind: 'StatefulSetList',
    items: [LIVE],
  },
}

describe('the chart, for a cluster that is installed', { skip: needs('helm') }, () => {
  const server = createServer(({ url }, response) => {
    const object = OBJECTS[url!.split('?')[0]!]
    response.writeHead(object ? 200 : 404, { 'content-type': 'application/json' })
    response.end(JSON.stringify(object ?? {}))
  })
  let directory: string
  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'lockkeeper-chart-'))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const cluster = { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }
    const contexts = [{ name: 'a', context: { cluster: 'a', namespace: 'default' } }]
    const config = { clusters: [{ name: 'a', cluster }], contexts, 'current-context': 'a' }
    writeFileSync(join(directory, 'kubeconfig'), JSON.stringify(config), { mode: 0o600 })
  })
  after(() => {
    server.close()
    rmSync(directory, { recursive: true })
  })

  async function helm(command: string, values: object): Promise<string> {
    const file = join(directory, 'values.json')
    writeFileSync(file, JSON.stringify({ clusterId: 'orders', insecure: true, ...values }))
    const flags = ['--values', file, '--kubeconfig', join(directory, 'kubeconfig')]
    const args = [...command.split(' '), 'lockkeeper', 'cluster-configs/helm', ...flags]
    return (await promisify(execFile)('helm', args, { env: { ...process.env, KUBECACHEDIR: directory } }))
      .stdout
  }

  it('refuses to rename the StatefulSet', async () => {
    await assert.rejects(
      helm(UPGRADE, { fullnameOverride: 'locks' }),
      /rename the StatefulSet lockkeeper to locks/,
    )
    assert.match(await helm(UPGRADE, { fullnameOverride: 'lockkeeper' }), /kind: StatefulSet/)
  })

  it('accepts empty keys', async () => {
    const values = { tls: { secret: null }, storage: { className: null }, podSpec: null }
    assert.match(await helm('install --dry-run=client', values), /kind: StatefulSet/)
  })
})
