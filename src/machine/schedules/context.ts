import type { Claims } from '../claims/claims.js'
import type { EntryEvents } from '../entry-events.js'
import type { NameAttributes } from '../names/name-attributes.js'
import type { Claim, NameAttribute } from '../names/queues.js'
import type { Sessions } from '../sessions/sessions.js'
import type { Schedules } from './schedules.js'

/** What schedules need of `ClaimLifecycle` to decide. */
export interface ScheduleReading {
  readonly claims: Claims
  readonly schedules: Schedules
  isOver(claim: Claim): boolean
}

/** What they need of it to change their records. */
export interface ScheduleContext extends ScheduleReading {
  readonly at: number
  readonly sessions: Sessions
  readonly nameAttributes: NameAttributes
  readonly entryEvents: EntryEvents
  endAttribute(attribute: NameAttribute): void
}
