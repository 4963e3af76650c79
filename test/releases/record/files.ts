/** Runs a cluster of this build with TLS, access control and an audit log, and collects what it has stored. */
import 'reflect-metadata'
import assert from 'node:assert/strict'
import { appendFile, cp, readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { mock } from 'node:test'
import { X509CertificateGenerator } from '@peculiar/x509'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { readBackup } from '../../../src/cluster/recovery/backup/read.js'
import { type ReplayedDisk, verifyDisk } from '../../../src/cluster/recovery/verify-disk.js'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { COMMAND } from '../../../src/machine/commands/definitions.js'
import { RECORD } from '../../../src/machine/records/definitions.js'
import { commandsOf, decodePayload } from '../../../src/replica/payload.js'
import { encodeChange } from '../../../src/replica/record-codec.js'
import { verifyAuditLog } from '../../../src/service/audit-log/verify.js'
import { openNodeDisk } from '../../../src/storage/node-disk/index.js'
import { runCli } from '../../support/harness/cli.js'
import { CLUSTER_ID, NODE_IDS, readDirectory, type StoredFiles } from '../stored-files.js'
import { appendEveryCommand } from './every-command.js'
import { DAY_MS, LogWriter } from './log-writer.js'

const ENDINGS = ['killed', 'stopped'] as const

export async function recordFiles(): Promise<StoredFiles> {
  await using cluster = await createCluster()
  const { directory, nodes } = cluster
  await start(cluster)
  const staticToken = await enableAccessControl(cluster)
  await stop(cluster)
  for (const id of NODE_IDS) await leaveWorkInCheckpoint(cluster.dataDirectory(id), id)
  await start(cluster)
  const used = await use(cluster, staticToken)
  await cluster.settled()
  await Promise.all(nodes.map((node) => node.kill()))
  await keep(cluster, 'killed')
  await start(cluster)
  await lockkeeper(cluster, 'backup', join(directory, 'backup'))
  await stop(cluster)
  await keep(cluster, 'stopped')
  const { policy, revision } = (await replay(cluster.dataDirectory(1))).machine.access
  const { header, bytes, checksum } = await readBackup(join(directory, 'backup'))
  const ofNodes = (prefix: string) => ENDINGS.flatMap((how) => NODE_IDS.map((id) => `${how}/${prefix}${id}`))
  const paths = (await readdir(directory, { recursive: true })).filter((path) =>
    /^(killed|stopped|certs|backup)(?!.*\/LOG)/.test(path),
  )
  const recorded = {
    files: await byPath(directory, paths.sort(), readIfFile),
    directories: await byPath(directory, ofNodes('data-'), readDirectory),
    auditLogs: await byPath(directory, ofNodes('audit/'), verifyAuditLog),
  }
  await assertHasEveryKind(join(directory, 'killed/data-1'))
  return { ...recorded, ...used, backup: { header, bytes, checksum, access: { policy, revision } } }
}

/** Its certificates are valid for a century instead of a year, so that tests can use them on any day. */
async function createCluster(): Promise<LocalCluster> {
  const create = X509CertificateGenerator.create.bind(X509CertificateGenerator)
  const validity = { notBefore: new Date('2020-01-01'), notAfter: new Date('2120-01-01') }
  mock.method(X509CertificateGenerator, 'create', (...[params, crypto]: Parameters<typeof create>) =>
    create({ ...params, ...validity }, crypto),
  )
  const cluster = await LocalCluster.create({ clusterId: CLUSTER_ID, isSecure: true })
  const audit = { directory: join(cluster.directory, 'audit'), operations: 'interventions' }
  for (const id of NODE_IDS)
    await appendFile(join(cluster.directory, `node-${id}.yaml`), `audit: ${JSON.stringify(audit)}\n`)
  return cluster
}

async function start(cluster: LocalCluster): Promise<void> {
  await Promise.all(cluster.nodes.map((node) => node.start()))
  await using _ = await connect(cluster.addresses, { tls: cluster.tls, connectTimeoutMs: 60_000 })
}

/** The leader stops last, so that no other is elected, and all logs end with the same entry. */
async function stop(cluster: LocalCluster): Promise<void> {
  const leader = await cluster.settled()
  await Promise.all(cluster.others(leader.id).map((node) => node.stop()))
  await leader.stop()
}

/**
 * A running node can't be made to write its checkpoint in the middle of work that spans entries. So the entries and the
 * checkpoint are written to the directory of a stopped one, with the functions that a node uses.
 */
async function leaveWorkInCheckpoint(directory: string, nodeId: number): Promise<void> {
  const { machine, last } = await replay(directory)
  const log = new LogWriter(machine)
  appendEveryCommand(log)
  const checkpoint = { ...last, index: last.index + log.entries.length }
  const records = [machine.beginCheckpoint(), ...machine.dirtyRecords.take(Number.MAX_SAFE_INTEGER)]
  const changes = records.map((record) => structuredClone(encodeChange(record)))
  log.finishWork()
  const entries = log.entries.map(({ payload }, k) => ({
    index: last.index + 1 + k,
    term: last.term,
    payload: Buffer.from(payload, 'latin1'),
  }))
  const disk = await openNodeDisk(directory, { clusterId: CLUSTER_ID, nodeId })
  await disk.load(() => {})
  await disk.log.write({ id: 1, hardState: undefined, truncateFrom: undefined, entries })
  const draft = disk.records.begin(checkpoint)
  draft.put(changes)
  await draft.write()
  await disk.close()
}

async function replay(directory: string): Promise<Pick<ReplayedDisk, 'machine' | 'last'>> {
  let replayed: ReplayedDisk | undefined
  const finding = await verifyDisk(directory, async (disk) => {
    replayed = disk
  })
  return replayed ?? assert.fail(JSON.stringify(finding))
}

/** Resolves with a static token. It must come before `leaveWorkInCheckpoint`, because a change of the policy causes a checkpoint. */
async function enableAccessControl(cluster: LocalCluster): Promise<string> {
  await lockkeeper(
    cluster,
    'role',
    'set',
    'payments',
    '--allow',
    'acquire,read:orders/',
    '--limit',
    'names=99',
  )
  await lockkeeper(cluster, 'user', 'set', 'billing', '--role', 'payments')
  const staticToken = (await lockkeeper(cluster, 'token', 'create', 'billing')).trim()
  await lockkeeper(cluster, 'auth', 'enable')
  return staticToken
}

/** Leaves a session open: the process must be ended with `exit`. */
async function use(
  cluster: LocalCluster,
  staticToken: string,
): Promise<Pick<StoredFiles, 'staticToken' | 'heldToken'>> {
  const keeper = await connect(cluster.addresses, {
    tls: cluster.tls,
    token: staticToken,
    ttlMs: DAY_MS,
    label: 'billing',
  })
  const [held] = await Promise.all([1, 2, 3].map((order) => keeper.lock(`orders/${order}`)))
  await keeper.once('orders/charge', () => 'charged', { ttl: DAY_MS })
  await assert.rejects(keeper.lock('forbidden'), { code: 'PERMISSION_DENIED' })
  await lockkeeper(cluster, 'force-release', 'orders/2')
  return { staticToken, heldToken: held!.token }
}

async function lockkeeper({ addresses, tls }: LocalCluster, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runCli(['--connect', addresses, '--tls', tls, ...args])
  assert.equal(code, 0, stderr)
  return stdout
}

async function keep({ directory }: LocalCluster, ending: (typeof ENDINGS)[number]): Promise<void> {
  for (const name of ['audit', ...NODE_IDS.map((id) => `data-${id}`)])
    await cp(join(directory, name), join(directory, ending, name), { recursive: true })
}

/** Fails if `appendEveryCommand` has not kept up with the definitions. */
async function assertHasEveryKind(directory: string): Promise<void> {
  const missing = new Set([...Object.keys(RECORD.variants), ...Object.keys(COMMAND.variants)])
  const disk = await openNodeDisk(directory, { clusterId: CLUSTER_ID, nodeId: 1 })
  const { entries } = await disk.load((records) => {
    for (const { key } of records) missing.delete(key.split('/')[0]!)
  })
  await disk.close()
  for (const { payload } of [...entries].filter(({ payload, config }) => payload.length > 0 && !config))
    for (const { op } of commandsOf(decodePayload(payload).batches, FEATURE_LEVEL)) missing.delete(op)
  assert.deepEqual([...missing], [])
}

async function readIfFile(path: string): Promise<string | undefined> {
  return (await stat(path)).isFile() ? await readFile(path, 'latin1') : undefined
}

async function byPath<T>(
  root: string,
  paths: readonly string[],
  read: (path: string) => Promise<T | undefined>,
) {
  const found: Record<string, T> = {}
  for (const path of paths) {
    const value = await read(join(root, path))
    if (value !== undefined) found[path] = value
  }
  return found
}
