import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { firstTokenAt } from '../../../src/machine/cluster/founding.js'
import type { Command, CommandReply } from '../../../src/machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../../src/machine/commands/generated.js'
import { Machine } from '../../../src/machine/machine.js'
import fc from '../../support/fast-check.js'
import { acquire } from './commands.js'

const KEY = 7
const BACKUP_MS = Date.UTC(2026, 10, 30)
const DAY_MS = 86_400_000

function only(machine: Machine, at: number, command: Command): CommandReply {
  return machine.apply({ at, commands: [command] }).replies[0]!
}

function begin(machine: Machine, wallMs: number, foundingId = 99): CommandReply {
  return only(machine, machine.at, { op: 'foundCluster', foundingId, wallMs, tokensFromClock: false })
}

/** A session that opens, takes a lock and gives its numbers. */
function enter(
  machine: Machine,
  at: number,
  name: string,
): { session: number; claim: number; token: number } {
  const opened = only(machine, at, {
    op: 'openSession',
    key: KEY,
    ttlMs: 1_000,
    label: '',
    principal: DEFAULT_PRINCIPAL,
  })
  assert.equal(opened.kind, 'opened')
  const { session } = opened as Extract<CommandReply, { kind: 'opened' }>
  const who = { session, key: KEY, slot: 0, seq: 1 }
  const granted = only(machine, at, acquire(session, { ...who, names: [name], waitMs: 0 }))
  assert.equal(granted.kind, 'granted')
  const { claim, token } = granted as Extract<CommandReply, { kind: 'granted' }>
  return { session, claim, token }
}

/** Through records, as a node that is restored makes it. */
function recorded(machine: Machine): Machine {
  const changes = [machine.beginCheckpoint(), ...machine.dirtyRecords.take(100)]
  return Machine.restore(changes.map(({ key, fields }) => [key, fields!] as const))
}

function restored(machine: Machine, takenAtMs = BACKUP_MS): Machine {
  return recorded(machine.restoredCluster(takenAtMs))
}

/** A machine of a cluster that has granted this many locks. */
function granting(count: number): Machine {
  const machine = new Machine()
  begin(machine, BACKUP_MS - DAY_MS, 1)
  for (let k = 0; k < count; k++) enter(machine, 2_000 * k, 'a')
  return machine
}

describe('the machine of a cluster that is restored from a backup', () => {
  it('never repeats a token or an id, although the old cluster continued after the backup (faults 32, 42)', () => {
    const old = granting(1)
    const successor = restored(old)
    let newest = enter(old, 5_000, 'b')
    for (let k = 0; k < 1_000; k++) newest = enter(old, 5_000 * (k + 2), 'c')
    begin(successor, BACKUP_MS + 1)
    const first = enter(successor, 10_000, 'a')
    for (const number of ['session', 'claim', 'token'] as const)
      assert.ok(first[number] > newest[number], number)
  })

  it('grants greater tokens than all earlier restores, of any backups, in any order', async () => {
    const restore = fc.record({
      /** Which of the clusters so far it is a backup of. */
      of: fc.nat(),
      grants: fc.integer({ min: 0, max: 20 }),
      pauseMs: fc.integer({ min: 1, max: DAY_MS }),
    })
    await fc.assert(
      fc.property(fc.array(restore, { minLength: 2, maxLength: 12 }), (restores) => {
        const clusters = [{ machine: granting(3), takenAtMs: BACKUP_MS }]
        let newest = enter(clusters[0]!.machine, 10_000, 'a').token
        let wallMs = BACKUP_MS
        for (const { of, grants, pauseMs } of restores) {
          wallMs += pauseMs
          const { machine: backup, takenAtMs } = clusters[of % clusters.length]!
          const machine = restored(backup, takenAtMs)
          assert.equal(begin(machine, wallMs).kind, 'accepted')
          for (let k = 0; k < grants; k++) {
            const { token } = enter(machine, machine.at + 2_000, 'a')
            assert.ok(token > newest, `${token} after ${newest}`)
            newest = token
          }
          clusters.push({ machine: recorded(machine), takenAtMs: wallMs })
        }
      }),
    )
  })

  it('stays below the tokens of the next restore with a million grants a second', () => {
    assert.ok(firstTokenAt(BACKUP_MS) + 1_000_000 <= firstTokenAt(BACKUP_MS + 1_000))
    assert.ok(Number.isSafeInteger(firstTokenAt(Date.UTC(2298, 0, 1))))
  })

  it('grants nothing before it has a founding id, and keeps the first one', () => {
    const successor = restored(granting(1))
    const refused = only(successor, successor.at, {
      op: 'openSession',
      key: KEY,
      ttlMs: 1_000,
      label: '',
      principal: DEFAULT_PRINCIPAL,
    })
    assert.deepEqual([refused.kind, 'code' in refused && refused.code], ['refused', 'BUSY'])
    assert.equal(begin(successor, BACKUP_MS + 5, 11).kind, 'accepted')
    assert.equal(begin(successor, BACKUP_MS + DAY_MS, 12).kind, 'accepted')
    assert.equal(successor.founding.id, 11)
    assert.equal(enter(successor, successor.at, 'a').token, firstTokenAt(BACKUP_MS + 5))
  })

  it('keeps in checkpoints that it waits for its founding id, and then the id', () => {
    const successor = recorded(restored(granting(1)))
    assert.ok(successor.founding.isAwaited)
    begin(successor, BACKUP_MS + 5, 11)
    const again = recorded(successor)
    assert.deepEqual([again.founding.id, again.founding.isAwaited], [11, false])
    assert.equal(again.claims.nextToken, firstTokenAt(BACKUP_MS + 5))
  })

  it('does not start if the wall clock is behind the backup or its tokens', () => {
    const lately = restored(granting(1), BACKUP_MS)
    assert.equal(begin(lately, BACKUP_MS).kind, 'refused')
    assert.equal(lately.founding.earliestMs, BACKUP_MS + 1)
    const ahead = restored(granting(1))
    begin(ahead, BACKUP_MS + DAY_MS)
    enter(ahead, ahead.at, 'a')
    for (const machine of [restored(ahead, BACKUP_MS), restored(restored(ahead, BACKUP_MS), BACKUP_MS)]) {
      assert.equal(begin(machine, BACKUP_MS + DAY_MS).kind, 'refused')
      assert.equal(begin(machine, BACKUP_MS + DAY_MS + 1).kind, 'accepted')
    }
  })

  it('has no sessions, no claims and the same cluster time, and old sessions have expired', () => {
    const old = granting(1)
    const { session } = enter(old, 1_234, 'a')
    const successor = restored(old)
    assert.equal(successor.at, 1_234)
    begin(successor, BACKUP_MS + 1)
    assert.equal(successor.sessions.size + successor.claims.size, 0)
    assert.equal(successor.name('a'), undefined)
    for (const known of [session, session + 1_000_000]) {
      const reply = only(successor, 1_300, { op: 'keepAlive', session: known, key: KEY })
      assert.deepEqual([reply.kind, 'code' in reply && reply.code], ['refused', 'SESSION_EXPIRED'])
    }
  })

  it('starts with a revision that no watch of the old cluster has seen', () => {
    const old = granting(1)
    const successor = restored(old)
    for (let k = 0; k < 1_000; k++) enter(old, 5_000 * (k + 1), 'c')
    begin(successor, BACKUP_MS + 1)
    assert.ok(successor.revision > old.revision)
  })

  it('has the same digest on every node, and another one with another founding id or from another backup', () => {
    const old = granting(1)
    const digest = (machine: Machine, foundingId: number, wallMs = BACKUP_MS + 1) => {
      begin(machine, wallMs, foundingId)
      return machine.digest
    }
    const known = digest(restored(old), 1)
    assert.equal(digest(restored(old), 1), known)
    assert.notEqual(digest(restored(old), 2), known)
    assert.notEqual(digest(restored(old, BACKUP_MS - 1), 1), known)
    assert.notEqual(restored(granting(2)).digest, restored(old).digest)
  })
})

describe('a new cluster', () => {
  it('has one founding id, and starts with token 1', () => {
    const machine = new Machine()
    begin(machine, BACKUP_MS, 5)
    begin(machine, BACKUP_MS, 6)
    assert.equal(machine.founding.id, 5)
    assert.equal(enter(machine, 10, 'a').token, 1)
  })
})

describe('a new cluster that asks for tokens from the clock', () => {
  function founded(level: number, wallMs: number): [Machine, CommandReply] {
    const machine = new Machine()
    only(machine, 0, { op: 'raiseFeatureLevel', level })
    return [machine, only(machine, 0, { op: 'foundCluster', foundingId: 1, wallMs, tokensFromClock: true })]
  }

  it('gets them once', () => {
    const [machine] = founded(6, BACKUP_MS)
    only(machine, 0, { op: 'foundCluster', foundingId: 2, wallMs: BACKUP_MS + DAY_MS, tokensFromClock: true })
    const { token } = enter(machine, 0, 'a')
    assert.ok(token >= firstTokenAt(BACKUP_MS) && token < firstTokenAt(BACKUP_MS + 1))
  })

  it('is refused below level 6, and with a clock that was never set', () => {
    assert.equal(founded(5, BACKUP_MS)[1].code, 'UNSUPPORTED')
    assert.equal(founded(6, 1_000)[1].code, 'INVALID')
  })
})
