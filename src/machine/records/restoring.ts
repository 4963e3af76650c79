/**
 * Fills the sessions, claims and names of a new machine: from the records of a checkpoint, or from the
 * machine of a backup.
 */
import { workOfName } from '../backlog/budget.js'
import type { ClaimLifecycle } from '../claims/claim-lifecycle.js'
import { restoredSchedule } from '../schedules/interventions.js'
import { finish, forEach, type Steps, sortedById } from '../steps.js'
import type { SummaryRecord } from './generated.js'
import type { RecordReader } from './records.js'

export function* restoreRecords(
  lifecycle: ClaimLifecycle,
  records: RecordReader,
  summary: SummaryRecord,
): Steps<void> {
  const { sessions, claims, nameAttributes, schedules } = lifecycle
  sessions.nextId = summary.nextSession
  claims.nextId = summary.nextClaim
  claims.nextToken = summary.nextToken
  lifecycle.entryEvents.revision = summary.revision
  schedules.clock.setting = summary.wallClock
  schedules.clock.term = summary.wallClockTerm
  yield* forEach(yield* sortedById(records.sessions), (session) => sessions.restore(session))
  yield* forEach(records.slots, (slot) => sessions.restoreSlot(slot))
  if (records.interventions !== undefined) lifecycle.interventions.restore(records.interventions.all)
  if (records.access !== undefined) lifecycle.access.restore(records.access)
  yield* forEach(
    records.schedules,
    (schedule) => schedules.restore(schedule),
    ({ runs }) => 1 + runs.length,
  )
  yield* claims.restoreAll(
    records.claims,
    (claim) => {
      sessions.addClaim(claim)
      if (claim.offer !== undefined) schedules.addOffer(claim)
    },
    (claim) => sessions.startHolding(claim),
  )
  yield* forEach(
    yield* sortedById(records.nameAttributes),
    (record) => nameAttributes.restore(record),
    ({ name }) => workOfName(name),
  )
  yield* claims.grantQueue.restore(summary, records.waiterGroups)
  for (const eviction of summary.evictions) lifecycle.evictions.add(eviction)
  lifecycle.recheckedUpTo = summary.recheckedUpTo
  lifecycle.resultQuota.setting = summary.resultQuotaBytes
  lifecycle.deadlocks.debt = summary.searchDebt
}

export function adoptBackup(restored: ClaimLifecycle, backup: ClaimLifecycle): void {
  restored.access.adopt(backup.access)
  restored.resultQuota.setting = backup.resultQuota.setting
  for (const intervention of backup.interventions.all) restored.interventions.add(intervention)
  for (const attribute of finish(sortedById([...backup.nameAttributes.values()])))
    restored.nameAttributes.set(attribute)
  restored.claims.nextId = backup.claims.nextId
  restored.startCooldownsOf(backup)
  for (const schedule of finish(sortedById([...backup.schedules.values()]))) {
    const created = restored.schedules.create(restoredSchedule(backup, schedule))
    restored.rules.oldHosts?.reviewHeldKeys(restored, created)
  }
}
