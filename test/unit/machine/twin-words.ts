/** What the machine says, in the twin's words. */

import type { CommandReply, MachineEvent } from '../../../src/machine/commands/command.js'
import type { EntryResult, Machine } from '../../../src/machine/machine.js'
import type { NameChange } from '../../../src/machine/names/name-change.js'
import { timeKeyOf } from '../../../src/machine/schedules/schedules.js'
import { namesQuery } from './commands.js'
import { ROOT } from './guarded-machine.js'
import type { Twin, TwinApplied } from './twin.js'
import type { TwinLine } from './twin-schedule-records.js'

/** All that came of an entry. */
export function appliedInWords({ replies, events, changes }: EntryResult): TwinApplied {
  return {
    replies: replies.map(replyInWords),
    events: events.map(eventInWords),
    changes: changes.map(changeInWords),
  }
}

function replyInWords(reply: CommandReply): string {
  switch (reply.kind) {
    case 'opened':
      return `opened ${reply.session} ${reply.ttlMs}`
    case 'renewed':
      return `renewed ${reply.ttlMs}`
    case 'renewedEach':
      return `renewedEach ${reply.ttlsMs.join()}`
    case 'swapped':
      return `swapped ${reply.revision} ${reply.revisions.map((revision, k) => `${revision}/${reply.tokens[k]}`).join()}`
    case 'granted':
      return `granted ${reply.claim} token ${reply.token} permit numbers ${(reply.permitNumbers ?? []).join()}`
    case 'grantedAny':
      return `grantedAny ${reply.grants.map(({ index, token }) => `${index}/${token}`).join()}`
    case 'storedResult':
      return `storedResult ${reply.token} '${reply.data}'`
    case 'began':
      return `began ${reply.claim} token ${reply.token} due ${reply.dueMs}`
    case 'reported':
      return `reported ${reply.about} ${reply.reason} ${reply.dueMs}`
    case 'runDue':
      return `runDue ${reply.dueMs}`
    case 'queued':
    case 'askAgain':
      return `${reply.kind} ${reply.claim}`
    case 'done':
      return `done ${reply.count}`
    case 'refused':
      return reply.code
    default:
      return reply.kind
  }
}

function eventInWords(event: MachineEvent): string {
  if (event.kind === 'sessionEnded') return `session ${event.session} ${event.reason}`
  if (event.kind === 'decided') return `claim ${event.claim}: ${replyInWords(event.outcome)}`
  const { kind, token, note } = event.notice
  return `session ${event.session} ${kind} ${token} '${note}'`
}

function changeInWords(change: NameChange): string {
  const { revision, kind, name, claim, reason, tookMs } = change
  const { id, session, token = 0, mode, data } = claim
  return `${revision} ${kind} ${name}: ${id} of ${session}, token ${token}, ${mode.kind} '${data}' ${reason} ${tookMs}`
}

/** What reads show: each name in use, with its holders, waiters, members and attributes. */
export function namesInWords(machine: Machine): string[] {
  return [...machine.names({ ...namesQuery('', '', 1_000), principal: ROOT }).views].map((view) => {
    const { name, holders, waiters, members, cooldownUntil, suspension, storedResult } = view
    const counts = [view.holderCount, view.waiterCount, view.memberCount]
    return nameInWords(name, [holders, waiters, members], counts, [cooldownUntil, suspension, storedResult])
  })
}

export function twinNamesInWords(twin: Twin): string[] {
  const claims = twin.live(twin.claims)
  const attributes = twin.nameAttributes.filter(({ until }) => twin.level < 2 || until > twin.at)
  const names = new Set([...claims.flatMap(({ names }) => names), ...attributes.map(({ name }) => name)])
  return [...names].sort().map((name) => {
    const members = claims.filter(({ kind, names }) => kind === 'member' && names.includes(name))
    const lists = [twin.live(twin.holders(name)), twin.live(twin.waiters(name)), members]
    const own = ['cooldown', 'suspension', 'storedResult'].map((kind) =>
      attributes.find((each) => each.name === name && each.kind === kind),
    )
    return nameInWords(
      name,
      lists,
      lists.map(({ length }) => length),
      own,
    )
  })
}

function nameInWords(
  name: string,
  lists: readonly (readonly { readonly id: number }[])[],
  counts: readonly number[],
  attributes: readonly unknown[],
): string {
  const ids = lists.map((list) => list.map(({ id }) => id))
  return JSON.stringify([name, ids, counts, attributes.map((each) => each !== undefined)])
}

export function interventionsInWords(machine: Machine): string[] {
  return machine.interventions.all.map(
    ({ kind, name, token, session, note, at }) => `${at} ${kind} ${name} ${token} by ${session}: ${note}`,
  )
}

/** Each schedule with its times, its pending run and the runs that it keeps. */
export function schedulesInWords({ schedules }: Machine): string[] {
  return [...schedules.values()]
    .map(({ name, times, lastDueMs, pending, runs }) =>
      scheduleInWords(name, times.map(timeKeyOf), lastDueMs, pending?.dueMs, runs),
    )
    .sort()
}

export function twinSchedulesInWords(twin: Twin): string[] {
  return twin.schedules
    .map((each) =>
      scheduleInWords(
        each.name,
        each.times.map(({ key }) => key),
        each.lastDueMs,
        each.pending?.dueMs,
        twin.kept(each),
      ),
    )
    .sort()
}

function scheduleInWords(
  name: string,
  times: string[],
  lastDueMs: number,
  pendingMs: number | undefined,
  runs: readonly TwinLine[],
): string {
  const lines = runs.map(
    ({ outcome, reason, firstDueMs = 0, dueMs, token = 0, endMs }) =>
      `${outcome} ${reason} ${firstDueMs}-${dueMs} token ${token} until ${endMs}`,
  )
  return JSON.stringify([name, times, lastDueMs, pendingMs, lines])
}
