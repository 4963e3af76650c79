import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { parse, stringify } from 'yaml'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { verifyAuditLog } from '../../../src/service/audit-log/verify.js'
import { lastRelease, readRecording, releases } from '../../releases/recordings.js'
import { CLUSTER_ID, type StoredFiles, writeFiles } from '../../releases/stored-files.js'
import { fullTest } from '../../support/full-run.js'
import { eventually } from '../../support/harness/eventually.js'

/** The first release of each format, and the newest. The tier `releases` opens the files of all of them. */
const IN_GATE = ['0.1.0', '0.3.0', lastRelease()]

for (const release of releases())
  (IN_GATE.includes(release) ? test : fullTest)(
    `nodes continue with the directories, certificates and audit logs of a killed cluster of ${release}`,
    {
      timeout: 180_000,
    },
    async () => {
      const stored = readRecording<StoredFiles>(release, 'files')
      await using cluster = await LocalCluster.create({ clusterId: CLUSTER_ID })
      const at = (path: string): string => join(cluster.directory, path)
      await writeFiles(stored, cluster.directory)
      for (const { id } of cluster.nodes) {
        const config = parse(await readFile(at(`node-${id}.yaml`), 'utf8'))
        for (const node of config.nodes)
          Object.assign(node, { data: at(`killed/data-${node.id}`), tls: at(`certs/nodes/${node.id}`) })
        await writeFile(
          at(`node-${id}.yaml`),
          stringify({ ...config, audit: { directory: at('killed/audit') } }),
        )
      }
      await Promise.all(cluster.nodes.map((node) => node.start()))

      const options = { tls: at('certs/clients/admin'), connectTimeoutMs: 60_000 }
      await using admin = await connect(cluster.addresses, options)
      await using billing = await connect(cluster.addresses, { ...options, token: stored.staticToken })
      await eventually('the feature level rises', 60_000, async () =>
        (await admin.status()).featureLevel === FEATURE_LEVEL ? true : undefined,
      )
      assert.equal((await billing.get('orders/1')).holders[0]?.token, stored.heldToken)
      assert.equal(await billing.tryLock('orders/1'), null)
      assert.equal(await billing.once('orders/charge', () => 'charged again', { ttl: '1h' }), 'charged')
      await assert.rejects(billing.lock('forbidden'), { code: 'PERMISSION_DENIED' })
      await admin.forceRelease('orders/1')
      assert.ok((await billing.lock('orders/1')).token > stored.heldToken)
      await Promise.all([admin.close(), billing.close()])

      await Promise.all(cluster.nodes.map((node) => node.stop()))
      let added = 0
      for (const [path, { lines }] of Object.entries(stored.auditLogs)) {
        const log = await verifyAuditLog(at(path))
        assert.deepEqual(log?.problems, [])
        added += log.lines - lines
      }
      assert.ok(added > 0)
    },
  )
