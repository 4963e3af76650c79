import { assert } from '../../../raft/assert.js'
import type { Claims } from '../claims/claims.js'
import { checkRecord } from '../schedules/invariants.js'
import { isRunning, type ScheduleEntry, type Schedules, timeKeyOf } from '../schedules/schedules.js'
import type { Sessions } from '../sessions/sessions.js'

interface ScheduledState {
  readonly schedules: Schedules
  readonly claims: Claims
  readonly sessions: Sessions
}

export function checkSchedules(state: ScheduledState): void {
  const { schedules, claims, sessions } = state
  for (const schedule of schedules.values()) checkSchedule(state, schedule)
  for (const claim of claims.values()) {
    const { id, offer, isRun, names, places } = claim
    const schedule = schedules.get(names[0]!)
    assert(!isRun || schedule?.begun?.claim === id, 'the claim of a run is that of its schedule', { id })
    if (offer === undefined) continue
    const isListed = schedule?.offers.get(timeKeyOf(offer))?.has(claim) === true
    assert(isListed && places.length === 0, 'an offer waits in its schedule, and in no queue', { id })
    const slot = sessions.get(claim.session)!.slots.get(claim.slot)
    const isQueued = slot?.seq === claim.seq && slot.reply.kind === 'queued'
    assert(
      isQueued !== (schedule!.reservation?.claim === id),
      'P5: an offer has had a reply only if it is reserved',
      { id },
    )
  }
}

function checkSchedule({ claims }: ScheduledState, schedule: ScheduleEntry): void {
  const { name, times, offers, begun, reservation } = schedule
  const keys = times.map(timeKeyOf)
  checkRecord(schedule)
  for (const [key, waiting] of offers) {
    const areKnown = waiting.size > 0 && waiting.values().every((claim) => claims.get(claim.id) === claim)
    assert(keys.includes(key) && areKnown, 'each offer is a claim, for a time of its schedule', { name, key })
  }
  assert(!isRunning(schedule) || claims.get(begun!.claim)?.token === begun!.token, 'a run holds its name', {
    name,
  })
  assert(
    reservation === undefined || claims.get(reservation.claim)?.offer !== undefined,
    'a reservation is for an offer',
    { name },
  )
}
