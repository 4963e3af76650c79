import { type Configuration, type Entry, type RaftConfig, RaftNode } from '../../raft/index.js'
import type { SetMemberAddresses } from '../machine/commands/command.js'
import type { Machine } from '../machine/machine.js'
import { isMigrated, membersIn } from './migrated-entry.js'
import { commandsOf, decodePayload } from './payload.js'
import type { NodeDisk } from './ports/node-disk.js'
import { MachineRestorer, orLaterFormat } from './record-codec.js'

export interface Recovery {
  readonly raft: RaftNode
  /** The state machine of the newest checkpoint. */
  readonly machine: Machine
  /**
   * The members' addresses in the unapplied entries, oldest first. They may be uncommitted, but are good
   * enough for dialing.
   */
  readonly addresses: readonly SetMemberAddresses[]
}

/**
 * Loads the state machine of the newest checkpoint, and the log. `firstMembers` is used only if the log is
 * empty; otherwise the members come from the disk. Rejects as `NodeDisk.load` does, or with an
 * `OtherFormatError`.
 */
export async function recover(
  disk: NodeDisk,
  config: RaftConfig,
  firstMembers: Configuration,
  random: () => number,
  workMax?: number,
): Promise<Recovery> {
  const restorer = new MachineRestorer(Math.floor(random() * 2 ** 32), workMax)
  const { hardState, start, entries, checkpoint } = await disk.load((records) =>
    orLaterFormat(() => restorer.take(records)),
  )
  const isEmpty = (start?.index ?? 0) === 0 && entries.length === 0
  const beginning = start === undefined || isEmpty ? { index: 0, term: 0, config: firstMembers } : start
  if (isEmpty) await disk.log.compact(beginning)
  const appliedIndex = (checkpoint ?? beginning).index
  const raft = new RaftNode(config, { hardState, start: beginning, entries, appliedIndex }, random)
  const machine = orLaterFormat(() => restorer.finish())
  const addresses: SetMemberAddresses[] = []
  for (const entry of entries.after(appliedIndex)) addresses.push(...addressesIn(entry, machine.level))
  return { raft, machine, addresses }
}

function addressesIn({ payload, config }: Entry, level: number): SetMemberAddresses[] {
  if (payload.length === 0 || config !== undefined) return []
  if (isMigrated(payload))
    return membersIn(payload).map(({ id, peer, client }) => ({
      op: 'setMemberAddresses',
      node: id,
      peer,
      client,
    }))
  const commands = commandsOf(decodePayload(payload).batches, level)
  return commands.filter((command) => command.op === 'setMemberAddresses')
}
