import type { Configuration, Entry, NodeId } from '../../../raft/index.js'
import { BATCH_BYTES_MAX } from '../../replica/ports/proposal-batch.js'
import type { PeerItem } from '../../replica/ports/transport.js'
import { decode, pack, unpack } from './frame.js'
import { FrameError } from './frame-error.js'
import { readMessage, readNodeItem, writeMessage, writeNodeItem } from './generated.js'

/** A frame holds the items of one turn of the event loop: [format, item, item, …]. */
const FORMAT = 1

const ITEM_BYTES = 96
const ENTRY_BYTES = 24
const CONFIG_BYTES = 16
const NUMBER_BYTES = 9

/** Returns an upper bound on the item's size in a frame. */
export function itemBytes(item: PeerItem): number {
  switch (item.kind) {
    case 'forward':
      return ITEM_BYTES + item.batch.commands.length
    case 'snapshot_chunk':
      return ITEM_BYTES + item.data.length
    case 'snapshot_offer':
      return ITEM_BYTES + configBytes(item.start.config)
    case 'raft':
      return ITEM_BYTES + (item.message.kind === 'append_entries' ? entriesBytes(item.message.entries) : 0)
    case 'fitness':
    case 'member_request':
    case 'member_reply':
      return encodeItems([item]).length
    default:
      return ITEM_BYTES
  }
}

function entriesBytes(entries: readonly Entry[]): number {
  let bytes = 0
  for (const { payload, config } of entries)
    bytes += ENTRY_BYTES + payload.length + (config === undefined ? 0 : configBytes(config))
  return bytes
}

function configBytes({ voters, outgoing, learners }: Configuration): number {
  return CONFIG_BYTES + NUMBER_BYTES * (voters.length + outgoing.length + learners.length)
}

export function encodeItems(items: readonly PeerItem[]): Buffer {
  const frame: unknown[] = [FORMAT]
  for (const item of items)
    frame.push(item.kind === 'raft' ? writeMessage(item.message) : writeNodeItem(item))
  return pack(frame)
}

/**
 * The returned items share no memory with `frame`. Throws a `FrameError`, and so rejects the whole frame, if
 * any item is malformed.
 */
export function decodeItems(frame: Uint8Array): PeerItem[] {
  const [format, ...items] = unpack(frame)
  if (format !== FORMAT)
    throw new FrameError(`frame of format ${format}; this version reads format ${FORMAT}`)
  return items.map(decodeItem)
}

/**
 * Like `decodeItems`, but also throws if the peer forwards commands in another node's name. That node would
 * get replies to requests that it never made.
 */
export function decodeItemsFrom(peer: NodeId, frame: Uint8Array): PeerItem[] {
  const items = decodeItems(frame)
  for (const item of items) {
    if (item.kind !== 'forward' || item.batch.origin === peer) continue
    throw new FrameError(`commands in the name of node ${item.batch.origin}`)
  }
  return items
}

function decodeItem(tuple: unknown): PeerItem {
  const message = readMessage(tuple)
  if (message !== undefined) return { kind: 'raft', message }
  const item = decode('item', tuple, readNodeItem)
  if (item.kind === 'forward' && item.batch.commands.length > BATCH_BYTES_MAX)
    throw new FrameError(`a batch of ${item.batch.commands.length} bytes`)
  return item
}
