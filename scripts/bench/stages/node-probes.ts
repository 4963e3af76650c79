/**
 * Loaded before a node (`node --import`), so the node itself has no code for tracing. Marks when traced acquires reach
 * each stage, and saves the marks when the node exits.
 */

import type { Command } from '../../../src/machine/commands/command.js'
import { Machine } from '../../../src/machine/machine.js'
import { Applier } from '../../../src/replica/applier.js'
import { Proposals } from '../../../src/replica/proposals/proposals.js'
import { Replica } from '../../../src/replica/replica.js'
import { GatewayLink, LinkedCall } from '../../../src/service/link/gateway-link.js'
import { SegmentLogStore } from '../../../src/storage/log/segment-log-store.js'
import { isTraced, mark, observe, saveMarksAtExit, tracedIn } from './marks.js'

/** On the leader: the acquire in progress, and its log entry. */
let own: { name: string; index: number; isApplied: boolean } | undefined

function nameOf(command: Command): string | undefined {
  return command.op === 'acquire' ? command.names.find(isTraced) : undefined
}

observe(GatewayLink.prototype, 'receive', (piece) => {
  const name = tracedIn(piece)
  if (name !== undefined) own = { name, index: Number.POSITIVE_INFINITY, isApplied: false }
  mark(name, 'received by the leader')
})
observe(Proposals.prototype, 'submit', (command) => void mark(nameOf(command), 'decoded'))
observe(Replica.prototype, 'propose', ({ commands }) => void mark(tracedIn(commands), 'in a proposal batch'))
observe(SegmentLogStore.prototype, 'write', ({ entries }) => {
  const entry = entries.find(({ payload }) => tracedIn(payload) !== undefined)
  if (entry === undefined) return
  const name = tracedIn(entry.payload)
  const leads = own?.name === name
  if (own !== undefined && leads) own.index = entry.index
  mark(name, leads ? 'in a log entry' : 'follower begins to write')
  return (written) => void written.then(() => mark(name, leads ? 'leader has synced' : 'follower has synced'))
})
observe(Replica.prototype, 'onRaftMessage', (_, message) => {
  if (message.kind === 'append_entries')
    for (const { payload } of message.entries) mark(tracedIn(payload), 'received by a follower')
  if (message.kind === 'append_entries_response' && own !== undefined && message.index >= own.index)
    mark(own.name, 'leader has the acknowledgement')
})
observe(Applier.prototype, 'enqueue', (entries) => {
  if (entries.some(({ index }) => index === own?.index)) mark(own?.name, 'committed')
})
observe(Machine.prototype, 'apply', ({ commands }) => () => {
  if (own === undefined || !commands.some(nameOf)) return
  own.isApplied = true
  mark(own.name, 'applied')
})
// The replies of one entry are encoded together, so the first of them marks the stage.
observe(LinkedCall.prototype, 'send', () => {
  if (own?.isApplied !== true) return
  mark(own.name, 'reply encoded')
  own = undefined
})

saveMarksAtExit()
