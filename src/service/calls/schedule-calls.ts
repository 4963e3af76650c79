import type { Principal } from '../../machine/commands/command.js'
import { LIMITS } from '../../machine/commands/limits.js'
import type { ViewPage } from '../../machine/inspection/views.js'
import type { ReadonlyMachine } from '../../machine/readonly-machine.js'
import type { ScheduleEntry } from '../../machine/schedules/schedules.js'
import { type ListSchedulesRequest, ListSchedulesResponse } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { Caller } from '../access/caller.js'
import { scheduleState } from '../messages/schedule-state.js'
import type { StateReads } from '../requests/state-reads.js'
import type { ServedClients } from '../served-clients.js'
import { encodedPage, pageSizeOf } from './pages.js'

/** A cron expression counts as this many items of a page, because computing its next time is slow. */
const ITEMS_PER_TIME = 10

interface SchedulesPage extends ViewPage<ScheduleEntry> {
  /**
   * The name at which the search continues, if the page is empty but more may follow. The client must not see
   * this name.
   */
  readonly skippedTo: string | undefined
}

export class ScheduleCalls {
  readonly #servedClients: ServedClients
  readonly #reads: StateReads

  constructor(servedClients: ServedClients, reads: StateReads) {
    this.#servedClients = servedClients
    this.#reads = reads
  }

  /**
   * Skips pages that have no readable schedule, because a client needs the last name of a page to ask for the
   * next.
   */
  readonly listSchedules = async (request: ListSchedulesRequest, caller: Caller): Promise<Buffer> => {
    const { replica } = this.#servedClients.context
    const encode = (shown: readonly ScheduleEntry[], hasMore: boolean): Uint8Array => {
      const schedules = shown.map((each) => scheduleState(each, replica.machine, replica.clusterNow()))
      return ListSchedulesResponse.encode({ schedules, hasMore }).finish()
    }
    let after: string | undefined = request.after
    for (;;) {
      const response = await this.#reads.read(caller, () => {
        const page = pageOf(replica.machine, { ...request, after: after! }, caller.principal)
        after = page.skippedTo
        return encodedPage(page, encode, ({ runs, times }) => runs.length + ITEMS_PER_TIME * times.length)
      })
      if (after === undefined) return response
    }
  }
}

function pageOf(
  { schedules, access }: ReadonlyMachine,
  request: ListSchedulesRequest,
  principal: Principal,
): SchedulesPage {
  const { prefix, after } = request
  const limit = Math.min(pageSizeOf(request), LIMITS.pageMax)
  const views: ScheduleEntry[] = []
  let hidden = 0
  for (const name of schedules.names.from([after, prefix].sort()[1]!)) {
    if (!name.startsWith(prefix)) break
    if (name === after) continue
    const isShown = access.rules.authorize(principal, 'read', name).isAllowed
    if (isShown ? views.length === limit : ++hidden > LIMITS.namesSkippedMax)
      return { views, more: true, skippedTo: views.length === 0 ? name : undefined }
    if (isShown) views.push(schedules.get(name)!)
  }
  return { views, more: false, skippedTo: undefined }
}
