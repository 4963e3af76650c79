import type { Command } from 'commander'
import type { ClaimInfo, NameInfo } from '../../client/index.js'
import type { Reader } from '../../client/reading/reads.js'
import { isPartlyHidden } from '../hidden-names.js'
import { addressesOf, connectOption, type JsonFlag, jsonOption } from '../options.js'
import { modeText, ownerText } from '../printing/claims.js'
import { formatDuration } from '../printing/durations.js'
import { exitCodesOfConnecting } from '../printing/help.js'
import { printList } from '../printing/list.js'
import { unavailability } from '../printing/name.js'
import { noLocksText } from '../printing/no-locks.js'
import { printError } from '../printing/print.js'
import { type Column, renderTable } from '../printing/table.js'
import { TOP } from '../printing/top.js'
import { withReaders } from '../reader.js'

const HELP = `
Examples:
  lockkeeper locks
  lockkeeper locks orders/                 names that begin with orders/
  lockkeeper locks --unknown               keys that need "lockkeeper settle"
  lockkeeper locks --json | jq -r 'select(.waiterCount > 10).name'

Elections, semaphores, groups and keys of "lockkeeper once" are listed, too.

${exitCodesOfConnecting({ 0: 'listed, even if there are none' })}`

export function addLocks(program: Command): void {
  program
    .command('locks')
    .summary('list locks with their holders')
    .description('Lists all locks that are in use, with their holders, ordered by name.')
    .argument('[prefix]', 'only names that begin with this')
    .option('--unknown', 'only the keys of "once" whose outcome is unknown')
    .addOption(jsonOption('one lock per line'))
    .addOption(connectOption())
    .addHelpText('after', HELP)
    .action(
      async (
        prefix = '',
        { json = false, unknown = false }: JsonFlag & { unknown?: boolean },
        self: Command,
      ) => {
        await withReaders(addressesOf(self), async ({ reader }) => {
          const isPartial = await isPartlyHidden(reader, prefix)
          const toTable = (names: readonly NameInfo[]): string =>
            unknown ? unknownTable(names) : locksTable(names, prefix, isPartial)
          await printList(listed(reader, prefix, unknown), json, toTable)
          if (isPartial) printError('names that this client may not read are left out')
        })
      },
    )
}

async function* listed(reader: Reader, prefix: string, isOnlyUnknown: boolean): AsyncGenerator<NameInfo> {
  for await (const state of reader.list(prefix, 0))
    if (!isOnlyUnknown || state.unknownKey !== undefined) yield state
}

const UNKNOWN_COLUMNS: readonly Column<NameInfo>[] = [
  { title: 'KEY', cell: ({ unknownKey }) => unknownKey! },
  {
    title: 'UNKNOWN FOR ANOTHER',
    align: 'right',
    cell: (state) => formatDuration(Math.max(state.storedResultLeftMs, state.cooldownLeftMs)),
  },
]

const DESCRIPTION: Column<NameInfo> = {
  title: 'DESCRIPTION',
  cell: ({ description = '-' }) => description,
}

function unknownTable(names: readonly NameInfo[]): string {
  if (names.length === 0) return 'No key needs settling.'
  const isDescribed = names.some(({ description }) => description !== undefined)
  return renderTable(isDescribed ? [...UNKNOWN_COLUMNS, DESCRIPTION] : UNKNOWN_COLUMNS, names)
}

interface LockRow {
  readonly state: NameInfo
  readonly holder: ClaimInfo | undefined
}

const ofHolder = (cell: (holder: ClaimInfo) => string) => {
  return ({ holder }: LockRow): string => (holder === undefined ? '-' : cell(holder))
}

const COLUMNS: readonly Column<LockRow>[] = [
  { title: 'NAME', cell: ({ state }) => state.name },
  { title: 'HOLDER', cell: ({ state, holder }) => (holder ? ownerText(holder) : withoutHolder(state)) },
  { title: 'MODE', cell: ofHolder(modeText) },
  { title: 'TOKEN', align: 'right', cell: ofHolder(({ token }) => String(token)) },
  { title: 'HELD FOR', align: 'right', cell: ofHolder(({ elapsedMs }) => formatDuration(elapsedMs)) },
  {
    title: 'TTL LEFT',
    align: 'right',
    cell: ofHolder(({ ttlLeftMs, neverExpires }) => (neverExpires ? 'no TTL' : formatDuration(ttlLeftMs))),
  },
  { title: 'WAITING', align: 'right', cell: ({ state }) => String(state.waiterCount) },
  { title: 'MEMBERS', align: 'right', cell: ({ state }) => String(state.memberCount) },
  { title: TOP.kind.title, cell: ({ state }) => TOP.kind.cell(state) },
  { title: TOP.state.title, cell: ({ state }) => TOP.state.cell(state) },
]

export function locksTable(names: readonly NameInfo[], prefix = '', isPartial = false): string {
  if (names.length === 0) return noLocksText(prefix, isPartial)
  const rows = names.flatMap((state): LockRow[] =>
    state.holders.length === 0
      ? [{ state, holder: undefined }]
      : state.holders.map((holder) => ({ state, holder })),
  )
  return renderTable(COLUMNS, rows)
}

function withoutHolder(state: NameInfo): string {
  if (state.unknownKey !== undefined) return '(outcome unknown)'
  const reason =
    unavailability(state) ?? (state.storedResult === undefined ? undefined : TOP.state.cell(state))
  return reason === undefined ? '-' : `(${reason})`
}
