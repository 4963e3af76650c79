import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { renewCertificate } from '../../src/cli/certificates/certificates.js'
import { readBackup } from '../../src/cluster/recovery/backup/read.js'
import { restoreBackup } from '../../src/cluster/recovery/backup/restore.js'
import { verifyDisk } from '../../src/cluster/recovery/verify-disk.js'
import { otherNodeProblem, ownerOf } from '../../src/platform/tls/certificate-names.js'
import { CredentialFiles } from '../../src/platform/tls/credential-files.js'
import { verifyAuditLog } from '../../src/service/audit-log/verify.js'
import { assertAsRecorded, readRecording, releases } from './recordings.js'
import { CLUSTER_ID, NODE_IDS, readDirectory, type StoredFiles, writeFiles } from './stored-files.js'

for (const release of releases())
  describe(`what release ${release} has stored`, () => {
    const stored = readRecording<StoredFiles>(release, 'files')
    let root: string
    before(async () => {
      root = await mkdtemp(join(tmpdir(), 'lockkeeper-release-'))
      await writeFiles(stored, root)
    })
    after(() => rm(root, { recursive: true }))

    for (const [path, recorded] of Object.entries(stored.directories))
      it(`opens whole: the data directory ${path}`, async () => {
        assertAsRecorded(await readDirectory(join(root, path)), recorded, path)
      })

    it('opens whole: the backup, from which a cluster with greater tokens is restored', async () => {
      const file = join(root, 'backup')
      const { access, ...backup } = stored.backup
      assertAsRecorded(await readBackup(file), backup, 'backup')
      const [directory, nowMs] = [join(root, 'restored'), Date.parse(backup.header.takenAt) + 60_000]
      const target = { clusterId: 'restored', nodeId: 1, voters: NODE_IDS, directory, wallMs: () => nowMs }
      assert.ok((await restoreBackup(file, target)).nextToken > backup.header.nextToken)
      const finding = await verifyDisk(directory, async ({ machine }) => {
        assertAsRecorded(machine.access, access, 'the access policy')
      })
      assert.equal(finding.kind, 'sound')
    })

    it('opens whole: the audit logs', async () => {
      for (const [path, recorded] of Object.entries(stored.auditLogs))
        assertAsRecorded(await verifyAuditLog(join(root, path)), recorded, path)
    })

    it('opens whole: the certificates, which their authorities can renew', async () => {
      const certs = join(root, 'certs')
      const certificateIn = async (path: string) => {
        new CredentialFiles(join(certs, path)).current()
        return new X509Certificate(await readFile(join(certs, path, 'tls.crt')))
      }
      const assertOwners = async (): Promise<void> => {
        for (const id of NODE_IDS) {
          const { subjectAltName } = await certificateIn(`nodes/${id}/peer`)
          assert.equal(otherNodeProblem(subjectAltName, CLUSTER_ID, id), undefined)
        }
        const admin = { name: 'admin', roles: ['admin'] }
        assertAsRecorded(ownerOf(await certificateIn('clients/admin')), admin, 'the owner')
      }
      await assertOwners()
      for (const path of ['nodes/1/peer', 'clients/admin']) await renewCertificate(join(certs, path), certs)
      await assertOwners()
    })
  })
