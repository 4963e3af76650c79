import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { type Restored, restoreBackup } from '../../../../../src/cluster/recovery/backup/restore.js'
import { verifyDisk } from '../../../../../src/cluster/recovery/verify-disk.js'
import { FEATURE_LEVEL } from '../../../../../src/machine/cluster/feature-level.js'
import type { Command } from '../../../../../src/machine/commands/command.js'
import { checkMachine } from '../../../../../src/machine/inspection/invariants.js'
import { Machine } from '../../../../../src/machine/machine.js'
import { RECORD } from '../../../../../src/machine/records/definitions.js'
import { readMachineRecord } from '../../../../../src/machine/records/generated.js'
import { AFTER_RESTORE } from '../../../../../src/machine/records/kept-records.js'
import { unpack } from '../../../../../src/replica/msgpack.js'
import type { StateRecord, StateRecordChange } from '../../../../../src/replica/ports/state-record.js'
import { MachineRestorer } from '../../../../../src/replica/record-codec.js'
import { openNodeDisk } from '../../../../../src/storage/node-disk/index.js'
import { acquire, open, options, outcome, release, resize, SHARED } from '../../../machine/commands.js'
import { writeBackup } from './write-backup.js'

const TAKEN_AT = '2026-01-01T00:00:00.000Z'
const NOW_MS = Date.parse(TAKEN_AT) + 60_000
const ADMIN = { name: 'ann', roles: ['admin'] }
const ONCE = options({ fingerprint: 'order 1' })
const QUOTA = { sessions: 0, names: 9, waiters: 0, watches: 0, requestsPerSecond: 0 }
const POLICY = {
  isEnabled: true,
  roles: [
    { name: 'pay', rules: [{ effect: 'allow', verb: 'acquire', prefix: 'orders/' } as const], quota: QUOTA },
  ],
  users: [{ name: 'billing', roles: ['pay'] }],
  tokens: [{ hash: 'a'.repeat(64), user: 'billing' }],
}
const WAITERS = 20

const openAsAdmin = (key: number) => ({ ...open(key), principal: ADMIN }) as Command

/** Has a record of every kind. A kind that is added to the machine must be added here, and to `AFTER_RESTORE`. */
function machineWithEverything(): Machine {
  // Its small budget leaves waiters for the next entry.
  const machine = new Machine(2)
  const perform = (...commands: Command[]) => {
    for (const reply of machine.apply({ at: 1_000, commands }).replies)
      assert.notEqual(reply.kind, 'refused', JSON.stringify(reply))
  }
  perform(
    { op: 'raiseFeatureLevel', level: FEATURE_LEVEL },
    { op: 'setMemberAddresses', node: 1, peer: 'a:1', client: 'a:2' },
    { op: 'registerDisk', node: 1, disk: 5 },
    { op: 'setAccessPolicy', ifRevision: 0, policy: POLICY, by: ADMIN },
    {
      op: 'revokeCertificates',
      ifRevision: 0,
      selector: 'name:thief',
      note: '',
      undo: false,
      shown: [],
      by: ADMIN,
    },
    openAsAdmin(101),
  )
  machine.resultQuota.setting = 2 ** 20
  perform(acquire(1, { names: ['done'], options: ONCE }))
  perform(release(1, 1, { result: { result: 'receipt', resultTtlMs: 5_000 } }))
  perform(acquire(1, { names: ['cooling'], seq: 2 }))
  perform(release(1, 3, { seq: 2, cooldownMs: 5_000 }))
  perform({
    op: 'suspend',
    session: 1,
    key: 101,
    slot: 2,
    seq: 1,
    name: 'closed',
    note: 'audit',
    forMs: undefined,
  })
  perform(resize(1, 'pool', 3, 2))
  perform(acquire(1, { names: ['held'], seq: 3 }))
  const offer = {
    run: 1,
    cron: '0 2 * * *',
    timeZone: 'UTC',
    everyMs: 0,
    atLeastMs: 0,
    queues: false,
    repeatable: false,
  }
  perform(
    { op: 'advanceSchedules', wallMs: NOW_MS, doubtMs: 0, schedules: [] },
    acquire(1, { names: ['nightly'], slot: 3, offer }),
  )
  for (let id = 2; id < 2 + WAITERS; id++)
    perform(openAsAdmin(100 + id), acquire(id, { names: ['held'], mode: SHARED }))
  for (let id = 2; id < 2 + WAITERS; id++)
    machine.claims.grantQueue.add(machine.sessions.get(id)!.claims.oldest!)
  return machine
}

describe('a restore', () => {
  let directory: string
  let saved: readonly StateRecordChange[]
  let report: Restored
  const restored: StateRecord[] = []

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'lockkeeper-'))
    const [file, data] = [join(directory, 'backup'), join(directory, 'data')]
    saved = await writeBackup(machineWithEverything(), file, TAKEN_AT)
    const identity = { clusterId: 'new', nodeId: 1 }
    report = await restoreBackup(file, { ...identity, voters: [1], directory: data, wallMs: () => NOW_MS })
    const disk = await openNodeDisk(data, identity)
    await disk.load((records) => restored.push(...records))
    await disk.close()
  })
  after(() => rm(directory, { recursive: true, force: true }))

  for (const kind of Object.keys(RECORD.variants) as (keyof typeof AFTER_RESTORE)[]) {
    it(`has decided what becomes of records of the kind ${kind}, and does so`, () => {
      const ofKind = (records: readonly StateRecordChange[]) =>
        new Map(
          records
            .filter(({ key }) => key.split('/')[0] === kind)
            .map(({ key, value }) => [key, Buffer.from(value!).toString('hex')]),
        )
      const [before, after] = [ofKind(saved), ofKind(restored)]
      assert.ok(before.size > 0, 'add such a record to machineWithEverything()')
      if (AFTER_RESTORE[kind] === 'kept') assert.deepEqual(after, before)
      else if (AFTER_RESTORE[kind] === 'adapted') assert.deepEqual([...after.keys()], [...before.keys()])
      else if (AFTER_RESTORE[kind] !== 'derived') assert.equal(after.size, 0)
      else assert.deepEqual([kind, after.size], ['summary', 1], 'say in AFTER_RESTORE whether it is kept')
    })
  }

  it('has decided what becomes of each field of the summary, and does so', () => {
    const decided = {
      kept: ['format', 'level', 'at', 'nextClaim', 'resultQuotaBytes'],
      ofTheNewCluster: [
        'digest',
        'nextSession',
        'nextToken',
        'revision',
        'foundingId',
        'awaitedAfter',
        'wallClock',
        'wallClockTerm',
      ],
      ofSessions: ['currentGroup', 'newestGroup', 'evictions', 'recheckedUpTo', 'searchDebt'],
    }
    const [before, after] = [saved, restored].map((records) =>
      readMachineRecord(unpack(records.find(({ key }) => key === 'summary')!.value!)),
    )
    assert.deepEqual(Object.keys(before).sort(), ['kind', ...Object.values(decided).flat()].sort())
    for (const field of decided.kept) {
      assert.ok(before[field] > 0, `set ${field} in machineWithEverything()`)
      assert.equal(after[field], before[field], field)
    }
  })

  it('leaves the lock delays and minimum holds of the holders that it drops', async () => {
    const machine = new Machine()
    const delayed = options({ lockDelayMs: 60_000 })
    const commands = [
      open(101),
      acquire(1, { names: ['charge#running'], options: delayed }),
      acquire(1, { seq: 2, names: ['report'], options: options({ minHoldMs: 30_000 }) }),
      acquire(1, { seq: 3, names: ['plain'] }),
      open(102),
      acquire(2, { names: ['plain', 'awaited'], options: delayed }),
    ]
    machine.apply({ at: 1_000, commands })
    machine.apply({ at: 2_000, commands: [] })
    assert.equal(machine.claims.size, 4)
    const [file, data] = [join(directory, 'held'), join(directory, 'held-data')]
    await writeBackup(machine, file, TAKEN_AT)
    await restoreBackup(file, {
      clusterId: 'new',
      nodeId: 1,
      voters: [1],
      directory: data,
      wallMs: () => NOW_MS,
    })
    let cooldowns: unknown
    const { kind } = await verifyDisk(data, async ({ machine }) => {
      cooldowns = [...machine.nameAttributes.values()].map(({ name, untilAt }) => `${name} ${untilAt}`)
    })
    assert.equal(kind, 'sound')
    assert.deepEqual(cooldowns, ['charge#running 62000', 'report 31000'])
  })

  it('reports what it has kept', () => {
    assert.deepEqual(report.kept, {
      hasAccessControl: true,
      roles: 1,
      users: 1,
      tokens: 1,
      storedResults: 1,
      suspensions: 1,
      cooldowns: 1,
      interventions: 1,
    })
  })

  it('gives a cluster in which the policy, results, cooldowns and suspensions apply until they end', () => {
    const restorer = new MachineRestorer()
    restorer.take(restored)
    const machine = restorer.finish()
    checkMachine(machine)
    const perform = (command: Command, at = machine.at) => {
      const [reply] = machine.apply({ at, commands: [command] }).replies
      checkMachine(machine)
      return reply!
    }
    perform({ op: 'foundCluster', foundingId: 3, wallMs: NOW_MS, tokensFromClock: false })
    assert.equal(outcome(perform(open(7))), 'PERMISSION_DENIED')
    const { session } = perform(openAsAdmin(8)) as { session: number }
    let seq = 0
    const attempts = (at: number) =>
      ['done', 'cooling', 'closed'].map((name) => {
        const once = name === 'done' ? { options: ONCE } : {}
        const { kind } = perform(
          acquire(session, { key: 8, seq: ++seq, names: [name], waitMs: 0, ...once }),
          at,
        )
        return kind
      })
    assert.deepEqual(attempts(5_999), ['storedResult', 'refused', 'refused'])
    assert.deepEqual(attempts(6_000), ['granted', 'granted', 'refused'])
    assert.equal(perform(acquire(session, { key: 8, seq: ++seq, names: ['held'] })).kind, 'granted')
  })
})
