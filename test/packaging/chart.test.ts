import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, describe, it } from 'node:test'
import {
  PrometheusRule,
  ServiceMonitor,
} from '@kubernetes-models/prometheus-operator/monitoring.coreos.com/v1'
import { StatefulSet } from 'kubernetes-models/apps/v1'
import { CronJob, Job } from 'kubernetes-models/batch/v1'
import { NetworkPolicy } from 'kubernetes-models/networking.k8s.io/v1'
import { PodDisruptionBudget } from 'kubernetes-models/policy/v1'
import { ConfigMap, Service } from 'kubernetes-models/v1'
import { parseAllDocuments } from 'yaml'
import { loadCluster } from '../../src/platform/config/config.js'
import { nodeName } from '../../src/platform/tls/certificate-names.js'
import { readText } from '../repository/tidy/files.js'
import { needs } from '../support/needs.js'

const MODELS = {
  StatefulSet,
  NetworkPolicy,
  PodDisruptionBudget,
  ConfigMap,
  Service,
  Job,
}
const MORE_MODELS = { CronJob, ServiceMonitor, PrometheusRule }
const MANIFESTS = 'cluster-configs/kubernetes.yaml'
const HELM = ['template', 'lockkeeper', 'cluster-configs/helm', '--namespace', 'default', '--values', '-']
const BASE = { clusterId: 'orders', tls: { secret: 'lockkeeper-tls' } }
const directory = mkdtempSync(join(tmpdir(), 'lockkeeper-chart-'))
after(() => rmSync(directory, { recursive: true }))

function helm(values: object, ...flags: string[]) {
  const input = JSON.stringify({ ...BASE, ...values })
  return spawnSync('helm', [...HELM, ...flags], { input, encoding: 'utf8' })
}

function manifestsIn(text: string) {
  const documents = parseAllDocuments(text, { version: '1.1' })
  assert.deepEqual(
    [...documents].flatMap(({ errors }) => errors),
    [],
  )
  const all = documents.map((document) => document.toJS())
  const ofKind = (kind: string) => all.filter((object) => object.kind === kind)
  const find = (kind: string) => ofKind(kind)[0]
  const config = () => {
    writeFileSync(join(directory, 'lockkeeper.yaml'), find('ConfigMap').data['lockkeeper.yaml'])
    return loadCluster(join(directory, 'lockkeeper.yaml'))
  }
  return { all, ofKind, find, config, template: find('StatefulSet').spec.template }
}

function render(values: object = {}, ...flags: string[]) {
  const { stdout, stderr } = helm(values, ...flags)
  assert.equal(stderr, '')
  const manifests = manifestsIn(stdout)
  for (const object of manifests.all.filter(({ apiVersion }) => !apiVersion.startsWith('cert-manager')))
    new ({ ...MODELS, ...MORE_MODELS })[object.kind](object).validate()
  return manifests
}

const names = (list: { name: string }[]) => list.map(({ name }) => name)

describe('the manifests for Kubernetes', () => {
  const { all, find, config } = manifestsIn(readText(MANIFESTS))

  it('are valid as Kubernetes defines them', () => {
    assert.deepEqual([...new Set(all.map(({ kind }) => kind))].sort(), Object.keys(MODELS).sort())
    for (const object of all) new MODELS[object.kind as keyof typeof MODELS](object).validate()
  })

  it('have a configuration that nodes accept, and a node for each pod, on IPv4 and IPv6', () => {
    const { replicas, ordinals, serviceName } = find('StatefulSet').spec
    assert.deepEqual(
      config().nodes.map(({ id, client, admin, listen }) => [id, client, admin, listen]),
      Array.from({ length: replicas }, (_, k) => {
        const id = ordinals.start + k
        const listen = { peer: '[::]:7201', client: '[::]:7101' }
        return [id, `lockkeeper-${id}.${serviceName}.default.svc.cluster.local:7101`, '[::]:7301', listen]
      }),
    )
  })
})

describe('the chart', { skip: needs('helm') }, () => {
  it('passes helm lint', () => {
    const { status, stdout, stderr } = spawnSync(
      'helm',
      [
        'lint',
        '--strict',
        '--kube-version=1.34.0',
        '--set',
        'clusterId=a,tls.secret=a',
        'cluster-configs/helm',
      ],
      {
        encoding: 'utf8',
      },
    )
    assert.equal(status, 0, `${stdout}${stderr}`)
  })

  it('refuses an unknown key and a quoted switch, and accepts the keys of a parent chart', () => {
    for (const [values, key] of [
      [{ node: 5 }, /node/],
      [{ image: { pullSecrets: [] } }, /pullSecrets/],
      [{ tls: { secret: 'a', enabled: false } }, /enabled/],
      [{ storage: { type: 'ssd' } }, /type/],
      [{ serviceMonitor: 'true' }, /serviceMonitor/],
    ] as const)
      assert.match(helm(values).stderr, key)
    render({ global: { team: 'payments' }, enabled: true })
  })

  it('gives nodes their priorities, and restarts them for a change', () => {
    const { config, template } = render({ leaderPriorities: [2, 0] })
    assert.deepEqual(
      config().nodes.map(({ leaderPriority }) => leaderPriority),
      [2, 0, undefined],
    )
    assert.notDeepEqual(template, render({ leaderPriorities: [2, 1] }).template)
    assert.match(helm({ leaderPriorities: [-1] }).stderr, /leaderPriorities/)
  })

  it('has made those manifests, and has the same alerts as the monitoring folder', () => {
    assert.equal(readText(MANIFESTS).split('\n').slice(1).join('\n'), helm({}, '--no-hooks').stdout)
    assert.equal(
      readText('cluster-configs/helm/alerts.yaml'),
      readText('cluster-configs/monitoring/alerts.yaml'),
    )
  })

  it('takes the first token from the clock, unless that is turned off', () => {
    const isSet = (tokensFromClock: unknown) => render({ tokensFromClock }).config().cluster.tokensFromClock
    assert.deepEqual([undefined, null, true, false].map(isSet), [true, true, true, false])
  })

  it('gives the secrets of a registry to every pod', () => {
    const imagePullSecrets = [{ name: 'registry' }]
    const withPods = render({ podSpec: { imagePullSecrets } }).all.filter(({ spec }) => spec?.template)
    for (const { spec } of withPods) assert.deepEqual(spec.template.spec.imagePullSecrets, imagePullSecrets)
  })

  it('has no value that creates a cluster, and always checks before a rollout', () => {
    const { ofKind, template } = render({
      restore: { volume: { persistentVolumeClaim: { claimName: 'a' } } },
    })
    assert.equal(template.spec.initContainers, undefined)
    assert.deepEqual(template.spec.containers[0].volumeMounts[2], {
      name: 'backups',
      mountPath: '/backups',
      readOnly: true,
    })
    assert.equal(ofKind('Job')[1].metadata.annotations['helm.sh/hook'], 'pre-upgrade,pre-rollback')
  })

  it('derives every name from fullnameOverride', () => {
    const values = {
      fullnameOverride: 'locks',
      tls: { certManager: { enabled: true } },
      serviceMonitor: true,
      prometheusRule: true,
      clientPodLabels: { locks: 'yes' },
      backup: { schedule: '@hourly', volume: { persistentVolumeClaim: { claimName: 'backups' } } },
    }
    const ofRelease = (name: string, more: object) => {
      const input = JSON.stringify({ ...BASE, ...values, ...more })
      return spawnSync('helm', HELM.with(1, name), { input, encoding: 'utf8' }).stdout
    }
    for (const { metadata } of render(values).all) assert.match(metadata.name, /^locks(-|$)/)
    assert.equal(ofRelease('shop', {}), ofRelease('locks', { fullnameOverride: '' }))
  })

  it('passes on the configuration, and restarts the pods for it, but not for a resize', () => {
    const audit = { directory: '/data/audit', maxFileBytes: 134_217_728 }
    const configured = render({ config: { audit, timing: { tickMs: 20 } } })
    assert.equal(configured.config().audit.maxFileBytes, audit.maxFileBytes)
    assert.equal(configured.config().timing.tickMs, 20)
    const { template } = render()
    assert.notDeepEqual(configured.template, template)
    assert.deepEqual(render({ nodes: 5 }).template, template)
  })

  it('writes numbers as they were given', () => {
    const { config, template } = render({ clusterId: 20_261_229, image: { tag: 20_270_101 } })
    assert.equal(config().cluster.id, '20261229')
    assert.equal(template.spec.containers[0].image, 'lockkeeper:20270101')
  })

  it('merges, appends and replaces the fields of pods', () => {
    const { template, find } = render({
      podSpec: {
        securityContext: { runAsUser: null, fsGroup: 7 },
        affinity: {},
        imagePullSecrets: [{ name: 'registry' }],
        volumes: [{ name: 'one', emptyDir: {} }],
        containers: [{ name: 'shipper', image: 'shipper' }],
      },
      containerSecurityContext: { readOnlyRootFilesystem: false },
      podLabels: { team: 'a', 'app.kubernetes.io/name': 'other' },
      extraArgs: ['--log-level', 'debug'],
      extraEnv: [{ name: 'TZ', value: 'UTC' }],
      extraVolumes: [{ name: 'two', emptyDir: {} }],
      extraVolumeMounts: [{ name: 'two', mountPath: '/two' }],
    })
    const { securityContext, affinity, volumes, containers } = template.spec
    const seccompProfile = { type: 'RuntimeDefault' }
    assert.deepEqual(securityContext, { runAsNonRoot: true, runAsGroup: 1000, fsGroup: 7, seccompProfile })
    assert.deepEqual(affinity, {})
    assert.deepEqual(names(volumes), ['config', 'tls', 'one', 'two'])
    assert.deepEqual(names(containers), ['node', 'shipper'])
    assert.deepEqual(template.metadata.labels, {
      ...find('StatefulSet').spec.selector.matchLabels,
      team: 'a',
    })
    const [{ args, env, volumeMounts, securityContext: own }] = containers
    assert.deepEqual(
      [args, env.at(-1).name, volumeMounts.at(-1).name],
      [['serve', '--log-level', 'debug'], 'TZ', 'two'],
    )
    assert.deepEqual([own.readOnlyRootFilesystem, own.allowPrivilegeEscalation], [false, false])
    const job = find('Job').spec.template.spec
    assert.deepEqual([job.securityContext, job.imagePullSecrets], [securityContext, [{ name: 'registry' }]])
  })

  it('admits the chosen clients, its own jobs and Prometheus', () => {
    const payments = { namespaceSelector: { matchLabels: { team: 'payments' } } }
    const { ofKind, find } = render({
      clientPodLabels: { locks: 'yes' },
      networkPolicy: { clients: [payments] },
      monitoringNamespaceLabels: { team: 'obs' },
      service: { ipFamilyPolicy: 'RequireDualStack' },
    })
    const [{ spec }, hook] = ofKind('NetworkPolicy')
    const jobs = find('Job').spec.template.metadata.labels
    const pods = [{ locks: 'yes' }, jobs].map((matchLabels) => ({ podSelector: { matchLabels } }))
    assert.deepEqual(spec.ingress[0].from, [...pods, payments])
    assert.deepEqual(spec.ingress.at(-1).from, [{ namespaceSelector: { matchLabels: { team: 'obs' } } }])
    assert.deepEqual(hook.spec, spec)
    assert.deepEqual(
      ofKind('Service').map((each) => each.spec.ipFamilyPolicy),
      ['RequireDualStack', 'RequireDualStack'],
    )
    assert.deepEqual(render({ networkPolicy: { enabled: false } }).ofKind('NetworkPolicy'), [])
  })

  it('opens the port for Redis clients', () => {
    const { config, template, ofKind, find } = render({ redis: { enabled: true, port: 6379 } })
    const [{ redis, listen }] = config().nodes
    assert.deepEqual(
      [redis, listen.redis],
      ['lockkeeper-1.lockkeeper-nodes.default.svc.cluster.local:6379', '[::]:6379'],
    )
    assert.deepEqual(template.spec.containers[0].ports.at(-1), { name: 'redis', containerPort: 6379 })
    for (const { spec } of ofKind('Service'))
      assert.deepEqual(spec.ports[1], { name: 'redis', port: 6379, targetPort: 'redis' })
    assert.deepEqual(find('NetworkPolicy').spec.ingress[0].ports, [{ port: 'client' }, { port: 'redis' }])
  })

  it('asks cert-manager for every Secret that it uses, with the names that nodes check', () => {
    const { all, ofKind, config } = render({
      nodes: 7,
      tls: { certManager: { enabled: true } },
      serviceMonitor: true,
      backup: { schedule: '@hourly', volume: { persistentVolumeClaim: { claimName: 'backups' } } },
    })
    const certificates = ofKind('Certificate')
    const specOf = (name: string) =>
      certificates.find(({ spec }) => spec.secretName === `lockkeeper-${name}-tls`).spec
    const used = JSON.stringify(all.filter(({ kind }) => kind !== 'Certificate')).match(/\w+(?=-tls")/g)
    assert.deepEqual([...new Set(used)].sort(), ['backup', 'client', 'metrics', 'peer'])
    for (const name of ['backup', 'metrics', 'admin'])
      assert.deepEqual(specOf(name).issuerRef, specOf('client').issuerRef)
    assert.notDeepEqual(specOf('peer').issuerRef, specOf('client').issuerRef)
    const issuers = ofKind('Issuer').map(({ metadata }) => metadata.name)
    for (const { spec } of certificates) assert.ok(issuers.includes(spec.issuerRef.name))
    assert.deepEqual(specOf('client').subject, { organizations: ['node'] })
    for (const { id, client } of config().nodes) {
      assert.ok(specOf('peer').uris.includes(nodeName('orders', id)))
      assert.ok(specOf('client').dnsNames.includes(client.split(':')[0]))
    }
  })

  it('gives the alerts their labels, and limits them to its cluster', { skip: needs('promtool') }, () => {
    const tls = { secret: 'a', metricsSecret: 'b' }
    const { find } = render({
      tls,
      serviceMonitor: true,
      prometheusRule: true,
      prometheusLabels: { release: 'c' },
    })
    const { jobLabel, endpoints } = find('ServiceMonitor').spec
    assert.equal(find('Service').metadata.labels[jobLabel], 'lockkeeper')
    assert.deepEqual(endpoints[0].relabelings, [
      { action: 'replace', targetLabel: 'cluster', replacement: 'orders' },
    ])
    const { metadata, spec } = find('PrometheusRule')
    assert.equal(metadata.labels.release, 'c')

    const series = (name: string, cluster: string) => ({
      series: `${name}{job="lockkeeper",cluster="${cluster}"}`,
      values: '0x10',
    })
    const firing = ['LockkeeperNoLeader', 'LockkeeperNoTargets'].map((name) => ({
      labels: `{alertname="${name}",cluster="orders"}`,
      value: 1,
    }))
    const test = {
      interval: '1m',
      input_series: [
        series('up', 'other'),
        series('lockkeeper_has_leader', 'other'),
        series('lockkeeper_has_leader', 'orders'),
      ],
      promql_expr_test: [
        { expr: 'count by (alertname, cluster) (ALERTS)', eval_time: '5m', exp_samples: firing },
      ],
    }
    writeFileSync(join(directory, 'rules.yaml'), JSON.stringify(spec))
    writeFileSync(join(directory, 'test.yaml'), JSON.stringify({ rule_files: ['rules.yaml'], tests: [test] }))
    const { status, stdout, stderr } = spawnSync('promtool', ['test', 'rules', join(directory, 'test.yaml')])
    assert.equal(status, 0, `${stdout}${stderr}`)
  })

  it('refuses values that are missing, misspelt or contradictory', () => {
    const issuer = { name: 'one' }
    for (const [values, problem] of [
      [{ clusterId: '' }, /set clusterId/],
      [{ clusterId: 1e20 }, /put it in quotes/],
      [{ tls: {} }, /set tls\.secret, or insecure=true/],
      [{ tls: {}, insecure: true }, /^$/],
      [{ serviceMonitor: true }, /set tls\.metricsSecret/],
      [{ nodes: 4 }, /nodes/],
      [{ backup: { kept: 3 } }, /kept/],
      [{ insecure: 'false' }, /insecure/],
      [{ config: { nodes: [] } }, /set clusterId and nodes instead/],
      [{ restore: { file: 'a' } }, /file/],
      [{ join: true }, /join/],
      [{ fullnameOverride: '1.Locks' }, /cannot name a Service/],
      [{ fullnameOverride: 'a'.repeat(53) }, /at most 52/],
      [{ backup: { schedule: '@daily' } }, /set backup\.volume/],
      [{ tls: { certManager: { enabled: true, peerIssuer: issuer, clientIssuer: issuer } } }, /must differ/],
    ] as const)
      assert.match(helm(values).stderr, problem)
  })
})
