// Written by `npm run generate` from definitions.ts. Do not edit.

import type { Configuration, Entry, LogStart, Message } from '../../../raft/index.js'
import type { LogPosition } from '../../replica/ports/log-store.js'
import type { MemberProgress, MemberReply, MemberRequest } from '../../replica/ports/member-requests.js'
import type { ProposalBatch } from '../../replica/ports/proposal-batch.js'
import type { NodeItem } from '../../replica/ports/transport.js'
import { isInteger, isIntegers, readBytes, readList } from '../../protocol/schema/readers.js'

/** The first frame of a connection. */
export interface Hello {
  readonly version: number
  readonly clusterId: string
  readonly from: number
  readonly to: number
  /**
   * 'host:port' of the sender, for a node that does not know it yet; '' if the sender expects no connection in
   * return.
   */
  readonly address: string
  /** Of the newest configuration that the sender knows: see `PeerDirectory`. */
  readonly configIndex: number
  /** The highest feature level that the sender's version knows. */
  readonly level: number
  /** The disk that the sender is on. */
  readonly disk: number
  /** The last entry of the sender's log. */
  readonly lastIndex: number
  /** The founding id of the sender's cluster; 0 if the sender does not know it yet. */
  readonly foundingId: number
  /** Whether items follow, or the requests of a peer whose disk is damaged. */
  readonly purpose: 'replication' | 'recovery'
  /** 'host:port' of the sender for clients; '' if it does not say. */
  readonly client: string
  /** The disk on which the sender knows the receiver; 0 if it knows none. */
  readonly knownDisk: number
  /** The sender's leader; 0 if it has none. */
  readonly leader: number
  /** A peer has refused the disk of the sender, which therefore sends and accepts no items. */
  readonly isFencedOff: boolean
}

/** The last frame of a connection. */
export interface CloseReason {
  readonly reason: string
  /** The receiver has lost acknowledged data. */
  readonly fenceReason: 'other_disk' | 'earlier_copy' | undefined
}

/** For the log that ends there. The response is a `LogResponse`. */
export interface LogRecoveryRequest {
  readonly kind: 'log'
  readonly last: LogPosition
}

/** Opens the newest checkpoint. The response is a `CheckpointResponse`. */
export interface CheckpointRecoveryRequest {
  readonly kind: 'checkpoint'
}

/** For a chunk of the open checkpoint. The response is a `ChunkResponse`. */
export interface ChunkRecoveryRequest {
  readonly kind: 'chunk'
  readonly sequence: number
}

/**
 * After hello and welcome, a connection for recovery consists of requests and responses, a frame each, one at a
 * time.
 */
export type RecoveryRequest = LogRecoveryRequest | CheckpointRecoveryRequest | ChunkRecoveryRequest

export interface LogResponse {
  /** Each entry with its checksum. */
  readonly newestFirst: readonly Uint8Array[]
}

export interface CheckpointResponse {
  /** Undefined: there is no checkpoint. */
  readonly start: LogStart | undefined
}

export interface ChunkResponse {
  readonly isLast: boolean
  readonly data: Uint8Array
}

export function writeConfiguration(value: Configuration): unknown[] {
  return [value.voters, value.outgoing, value.learners]
}

export function writeEntry(value: Entry): unknown[] {
  if (value.config === undefined) return [value.index, value.term, value.payload]
  return [value.index, value.term, value.payload, writeConfiguration(value.config)]
}

export function writeMessage(value: Message): unknown[] {
  switch (value.kind) {
    case 'request_vote':
      return [1, value.term, value.preVote, value.transfer, value.lastIndex, value.lastTerm]
    case 'request_vote_response':
      return [2, value.term, value.preVote, value.granted]
    case 'append_entries':
      return [
        3,
        value.term,
        value.prevIndex,
        value.prevTerm,
        value.entries.map(writeEntry),
        value.commit,
        value.round,
      ]
    case 'append_entries_response':
      return [4, value.term, value.accepted, value.index, value.hintIndex, value.hintTerm, value.round]
    case 'commit':
      return [5, value.term, value.commit]
    case 'read_index':
      return [6, value.term, value.id]
    case 'read_index_response':
      return [7, value.term, value.id, value.index]
    case 'timeout_now':
      return [8, value.term]
  }
}

export function writeProposalBatch(value: ProposalBatch): unknown[] {
  return [value.origin, value.first, value.count, value.commands]
}

export function writeLogStart(value: LogStart): unknown[] {
  return [value.index, value.term, writeConfiguration(value.config)]
}

export function writeMemberRequest(value: MemberRequest): unknown[] {
  switch (value.op) {
    case 'list':
      return [1]
    case 'add':
      return [2, value.id, value.peer, value.client]
    case 'update':
      return [3, value.id, value.peer, value.client]
    case 'promote':
      return [4, value.id]
    case 'remove':
      return [5, value.id]
    case 'transfer':
      return [6, value.id]
  }
}

export function writeMemberProgress(value: MemberProgress): unknown[] {
  return [value.id, value.peer, value.client, value.isVoter, value.match, value.connected]
}

export function writeMemberReply(value: MemberReply): unknown[] {
  switch (value.kind) {
    case 'listed':
      return [1, value.leader, value.lastIndex, value.members.map(writeMemberProgress), value.changing]
    case 'changed':
      return [2]
    case 'transferred':
      return [3, value.leader]
    case 'refused':
      return [4, value.code, value.message]
  }
}

export function writeNodeItem(value: NodeItem): unknown[] {
  switch (value.kind) {
    case 'forward':
      return [16, writeProposalBatch(value.batch)]
    case 'digest':
      return [17, value.index, value.digest]
    case 'durable_index':
      return [18, value.index]
    case 'low':
      return [19, value.resource, value.freeBytes, value.reserveBytes]
    case 'snapshot_offer':
      return [20, writeLogStart(value.start)]
    case 'snapshot_want':
      return [21, value.index, value.sequence ?? null]
    case 'snapshot_chunk':
      return [22, value.index, value.data]
    case 'member_request':
      return [23, value.number, writeMemberRequest(value.request)]
    case 'member_reply':
      return [24, value.number, writeMemberReply(value.reply)]
    case 'priority':
      return [25, value.priority, value.canLead]
    case 'chosen':
      return [26, value.term]
    case 'fitness':
      return [27, value.reaches, value.writeMs ?? null]
    case 'wall_clock':
      return [28, value.wallMs]
    case 'renew':
      return [29, value.number, value.sessions]
    case 'renewed':
      return [30, value.number, value.index, value.refused]
  }
}

export function writeHello(value: Hello): unknown[] {
  if (value.client === '' && value.knownDisk === 0 && value.leader === 0 && !value.isFencedOff)
    return [
      value.version,
      value.clusterId,
      value.from,
      value.to,
      value.address,
      value.configIndex,
      value.level,
      value.disk,
      value.lastIndex,
      value.foundingId,
      value.purpose,
    ]
  if (!value.isFencedOff)
    return [
      value.version,
      value.clusterId,
      value.from,
      value.to,
      value.address,
      value.configIndex,
      value.level,
      value.disk,
      value.lastIndex,
      value.foundingId,
      value.purpose,
      value.client,
      value.knownDisk,
      value.leader,
    ]
  return [
    value.version,
    value.clusterId,
    value.from,
    value.to,
    value.address,
    value.configIndex,
    value.level,
    value.disk,
    value.lastIndex,
    value.foundingId,
    value.purpose,
    value.client,
    value.knownDisk,
    value.leader,
    value.isFencedOff,
  ]
}

export function writeCloseReason(value: CloseReason): unknown[] {
  return [value.reason, value.fenceReason ?? null]
}

export function writeLogPosition(value: LogPosition): unknown[] {
  return [value.index, value.term]
}

export function writeRecoveryRequest(value: RecoveryRequest): unknown[] {
  switch (value.kind) {
    case 'log':
      return [1, writeLogPosition(value.last)]
    case 'checkpoint':
      return [2]
    case 'chunk':
      return [3, value.sequence]
  }
}

export function writeLogResponse(value: LogResponse): unknown[] {
  return [value.newestFirst]
}

export function writeCheckpointResponse(value: CheckpointResponse): unknown[] {
  return [value.start === undefined ? null : writeLogStart(value.start)]
}

export function writeChunkResponse(value: ChunkResponse): unknown[] {
  return [value.isLast, value.data]
}

export function readConfiguration(tuple: unknown): Configuration | undefined {
  if (!Array.isArray(tuple)) return undefined
  const voters = tuple[0]
  const outgoing = tuple[1]
  const learners = tuple[2]
  if (
    tuple.length !== 3 ||
    !isIntegers(voters, 0, Number.MAX_SAFE_INTEGER) ||
    !isIntegers(outgoing, 0, Number.MAX_SAFE_INTEGER) ||
    !isIntegers(learners, 0, Number.MAX_SAFE_INTEGER)
  )
    return undefined
  return { voters, outgoing, learners }
}

export function readEntry(tuple: unknown): Entry | undefined {
  if (!Array.isArray(tuple)) return undefined
  const index = tuple[0]
  const term = tuple[1]
  const payload = readBytes(tuple[2])
  if (
    !isInteger(index, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(term, 0, Number.MAX_SAFE_INTEGER) ||
    payload === undefined
  )
    return undefined
  if (tuple.length === 3) return { index, term, payload }
  const config = readConfiguration(tuple[3])
  if (tuple.length !== 4 || config === undefined) return undefined
  return { index, term, payload, config }
}

export function readMessage(tuple: unknown): Message | undefined {
  if (!Array.isArray(tuple)) return undefined
  switch (tuple[0]) {
    case 1:
      return readRequestVote(tuple)
    case 2:
      return readRequestVoteResponse(tuple)
    case 3:
      return readAppendEntries(tuple)
    case 4:
      return readAppendEntriesResponse(tuple)
    case 5:
      return readCommit(tuple)
    case 6:
      return readReadIndex(tuple)
    case 7:
      return readReadIndexResponse(tuple)
    case 8:
      return readTimeoutNow(tuple)
    default:
      return undefined
  }
}

function readRequestVote(tuple: readonly unknown[]): Extract<Message, { kind: 'request_vote' }> | undefined {
  const term = tuple[1]
  const preVote = tuple[2]
  const transfer = tuple[3]
  const lastIndex = tuple[4]
  const lastTerm = tuple[5]
  if (
    tuple.length !== 6 ||
    !isInteger(term, 0, Number.MAX_SAFE_INTEGER) ||
    typeof preVote !== 'boolean' ||
    typeof transfer !== 'boolean' ||
    !isInteger(lastIndex, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(lastTerm, 0, Number.MAX_SAFE_INTEGER)
  )
    return undefined
  return { kind: 'request_vote', term, preVote, transfer, lastIndex, lastTerm }
}

function readRequestVoteResponse(
  tuple: readonly unknown[],
): Extract<Message, { kind: 'request_vote_response' }> | undefined {
  const term = tuple[1]
  const preVote = tuple[2]
  const granted = tuple[3]
  if (
    tuple.length !== 4 ||
    !isInteger(term, 0, Number.MAX_SAFE_INTEGER) ||
    typeof preVote !== 'boolean' ||
    typeof granted !== 'boolean'
  )
    return undefined
  return { kind: 'request_vote_response', term, preVote, granted }
}

function readAppendEntries(
  tuple: readonly unknown[],
): Extract<Message, { kind: 'append_entries' }> | undefined {
  const term = tuple[1]
  const prevIndex = tuple[2]
  const prevTerm = tuple[3]
  const entries = readList(tuple[4], readEntry)
  const commit = tuple[5]
  const round = tuple[6]
  if (
    tuple.length !== 7 ||
    !isInteger(term, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(prevIndex, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(prevTerm, 0, Number.MAX_SAFE_INTEGER) ||
    entries === undefined ||
    !isInteger(commit, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(round, 0, Number.MAX_SAFE_INTEGER)
  )
    return undefined
  return { kind: 'append_entries', term, prevIndex, prevTerm, entries, commit, round }
}

function readAppendEntriesResponse(
  tuple: readonly unknown[],
): Extract<Message, { kind: 'append_entries_response' }> | undefined {
  const term = tuple[1]
  const accepted = tuple[2]
  const index = tuple[3]
  const hintIndex = tuple[4]
  const hintTerm = tuple[5]
  const round = tuple[6]
  if (
    tuple.length !== 7 ||
    !isInteger(term, 0, Number.MAX_SAFE_INTEGER) ||
    typeof accepted !== 'boolean' ||
    !isInteger(index, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(hintIndex, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(hintTerm, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(round, 0, Number.MAX_SAFE_INTEGER)
  )
    return undefined
  return { kind: 'append_entries_response', term, accepted, index, hintIndex, hintTerm, round }
}

function readCommit(tuple: readonly unknown[]): Extract<Message, { kind: 'commit' }> | undefined {
  const term = tuple[1]
  const commit = tuple[2]
  if (
    tuple.length !== 3 ||
    !isInteger(term, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(commit, 0, Number.MAX_SAFE_INTEGER)
  )
    return undefined
  return { kind: 'commit', term, commit }
}

function readReadIndex(tuple: readonly unknown[]): Extract<Message, { kind: 'read_index' }> | undefined {
  const term = tuple[1]
  const id = tuple[2]
  if (
    tuple.length !== 3 ||
    !isInteger(term, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(id, 0, Number.MAX_SAFE_INTEGER)
  )
    return undefined
  return { kind: 'read_index', term, id }
}

function readReadIndexResponse(
  tuple: readonly unknown[],
): Extract<Message, { kind: 'read_index_response' }> | undefined {
  const term = tuple[1]
  const id = tuple[2]
  const index = tuple[3]
  if (
    tuple.length !== 4 ||
    !isInteger(term, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(id, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(index, 0, Number.MAX_SAFE_INTEGER)
  )
    return undefined
  return { kind: 'read_index_response', term, id, index }
}

function readTimeoutNow(tuple: readonly unknown[]): Extract<Message, { kind: 'timeout_now' }> | undefined {
  const term = tuple[1]
  if (tuple.length !== 2 || !isInteger(term, 0, Number.MAX_SAFE_INTEGER)) return undefined
  return { kind: 'timeout_now', term }
}

export function readProposalBatch(tuple: unknown): ProposalBatch | undefined {
  if (!Array.isArray(tuple)) return undefined
  const origin = tuple[0]
  const first = tuple[1]
  const count = tuple[2]
  const commands = readBytes(tuple[3])
  if (
    tuple.length !== 4 ||
    !isInteger(origin, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(first, 1, Number.MAX_SAFE_INTEGER) ||
    !isInteger(count, 1, 1_024) ||
    commands === undefined
  )
    return undefined
  return { origin, first, count, commands }
}

export function readLogStart(tuple: unknown): LogStart | undefined {
  if (!Array.isArray(tuple)) return undefined
  const index = tuple[0]
  const term = tuple[1]
  const config = readConfiguration(tuple[2])
  if (
    tuple.length !== 3 ||
    !isInteger(index, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(term, 0, Number.MAX_SAFE_INTEGER) ||
    config === undefined
  )
    return undefined
  return { index, term, config }
}

export function readMemberRequest(tuple: unknown): MemberRequest | undefined {
  if (!Array.isArray(tuple)) return undefined
  switch (tuple[0]) {
    case 1:
      return readListMemberRequest(tuple)
    case 2:
      return readAddMemberRequest(tuple)
    case 3:
      return readUpdateMemberRequest(tuple)
    case 4:
      return readPromoteMemberRequest(tuple)
    case 5:
      return readRemoveMemberRequest(tuple)
    case 6:
      return readTransferMemberRequest(tuple)
    default:
      return undefined
  }
}

function readListMemberRequest(
  tuple: readonly unknown[],
): Extract<MemberRequest, { op: 'list' }> | undefined {
  if (tuple.length !== 1) return undefined
  return { op: 'list' }
}

function readAddMemberRequest(tuple: readonly unknown[]): Extract<MemberRequest, { op: 'add' }> | undefined {
  const id = tuple[1]
  const peer = tuple[2]
  const client = tuple[3]
  if (
    tuple.length !== 4 ||
    !isInteger(id, 0, Number.MAX_SAFE_INTEGER) ||
    typeof peer !== 'string' ||
    typeof client !== 'string'
  )
    return undefined
  return { op: 'add', id, peer, client }
}

function readUpdateMemberRequest(
  tuple: readonly unknown[],
): Extract<MemberRequest, { op: 'update' }> | undefined {
  const id = tuple[1]
  const peer = tuple[2]
  const client = tuple[3]
  if (
    tuple.length !== 4 ||
    !isInteger(id, 0, Number.MAX_SAFE_INTEGER) ||
    typeof peer !== 'string' ||
    typeof client !== 'string'
  )
    return undefined
  return { op: 'update', id, peer, client }
}

function readPromoteMemberRequest(
  tuple: readonly unknown[],
): Extract<MemberRequest, { op: 'promote' }> | undefined {
  const id = tuple[1]
  if (tuple.length !== 2 || !isInteger(id, 0, Number.MAX_SAFE_INTEGER)) return undefined
  return { op: 'promote', id }
}

function readRemoveMemberRequest(
  tuple: readonly unknown[],
): Extract<MemberRequest, { op: 'remove' }> | undefined {
  const id = tuple[1]
  if (tuple.length !== 2 || !isInteger(id, 0, Number.MAX_SAFE_INTEGER)) return undefined
  return { op: 'remove', id }
}

function readTransferMemberRequest(
  tuple: readonly unknown[],
): Extract<MemberRequest, { op: 'transfer' }> | undefined {
  const id = tuple[1]
  if (tuple.length !== 2 || !isInteger(id, 0, Number.MAX_SAFE_INTEGER)) return undefined
  return { op: 'transfer', id }
}

export function readMemberProgress(tuple: unknown): MemberProgress | undefined {
  if (!Array.isArray(tuple)) return undefined
  const id = tuple[0]
  const peer = tuple[1]
  const client = tuple[2]
  const isVoter = tuple[3]
  const match = tuple[4]
  const connected = tuple[5]
  if (
    tuple.length !== 6 ||
    !isInteger(id, 0, Number.MAX_SAFE_INTEGER) ||
    typeof peer !== 'string' ||
    typeof client !== 'string' ||
    typeof isVoter !== 'boolean' ||
    !isInteger(match, 0, Number.MAX_SAFE_INTEGER) ||
    typeof connected !== 'boolean'
  )
    return undefined
  return { id, peer, client, isVoter, match, connected }
}

export function readMemberReply(tuple: unknown): MemberReply | undefined {
  if (!Array.isArray(tuple)) return undefined
  switch (tuple[0]) {
    case 1:
      return readListedMemberReply(tuple)
    case 2:
      return readChangedMemberReply(tuple)
    case 3:
      return readTransferredMemberReply(tuple)
    case 4:
      return readRefusedMemberReply(tuple)
    default:
      return undefined
  }
}

function readListedMemberReply(
  tuple: readonly unknown[],
): Extract<MemberReply, { kind: 'listed' }> | undefined {
  const leader = tuple[1]
  const lastIndex = tuple[2]
  const members = readList(tuple[3], readMemberProgress)
  const changing = tuple[4]
  if (
    tuple.length !== 5 ||
    !isInteger(leader, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(lastIndex, 0, Number.MAX_SAFE_INTEGER) ||
    members === undefined ||
    typeof changing !== 'boolean'
  )
    return undefined
  return { kind: 'listed', leader, lastIndex, members, changing }
}

function readChangedMemberReply(
  tuple: readonly unknown[],
): Extract<MemberReply, { kind: 'changed' }> | undefined {
  if (tuple.length !== 1) return undefined
  return { kind: 'changed' }
}

function readTransferredMemberReply(
  tuple: readonly unknown[],
): Extract<MemberReply, { kind: 'transferred' }> | undefined {
  const leader = tuple[1]
  if (tuple.length !== 2 || !isInteger(leader, 0, Number.MAX_SAFE_INTEGER)) return undefined
  return { kind: 'transferred', leader }
}

function readRefusedMemberReply(
  tuple: readonly unknown[],
): Extract<MemberReply, { kind: 'refused' }> | undefined {
  const code = tuple[1]
  const message = tuple[2]
  if (
    tuple.length !== 3 ||
    (code !== 'NOT_LEADER' &&
      code !== 'NO_LEADER' &&
      code !== 'BUSY' &&
      code !== 'INVALID' &&
      code !== 'LIMIT' &&
      code !== 'NOT_READY') ||
    typeof message !== 'string'
  )
    return undefined
  return { kind: 'refused', code, message }
}

export function readNodeItem(tuple: unknown): NodeItem | undefined {
  if (!Array.isArray(tuple)) return undefined
  switch (tuple[0]) {
    case 16:
      return readForwardItem(tuple)
    case 17:
      return readDigestItem(tuple)
    case 18:
      return readDurableIndexItem(tuple)
    case 19:
      return readLowItem(tuple)
    case 20:
      return readSnapshotOfferItem(tuple)
    case 21:
      return readSnapshotWantItem(tuple)
    case 22:
      return readSnapshotChunkItem(tuple)
    case 23:
      return readMemberRequestItem(tuple)
    case 24:
      return readMemberReplyItem(tuple)
    case 25:
      return readPriorityItem(tuple)
    case 26:
      return readChosenItem(tuple)
    case 27:
      return readFitnessItem(tuple)
    case 28:
      return readWallClockItem(tuple)
    case 29:
      return readRenewItem(tuple)
    case 30:
      return readRenewedItem(tuple)
    default:
      return undefined
  }
}

function readForwardItem(tuple: readonly unknown[]): Extract<NodeItem, { kind: 'forward' }> | undefined {
  const batch = readProposalBatch(tuple[1])
  if (tuple.length !== 2 || batch === undefined) return undefined
  return { kind: 'forward', batch }
}

function readDigestItem(tuple: readonly unknown[]): Extract<NodeItem, { kind: 'digest' }> | undefined {
  const index = tuple[1]
  const digest = tuple[2]
  if (
    tuple.length !== 3 ||
    !isInteger(index, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(digest, 0, Number.MAX_SAFE_INTEGER)
  )
    return undefined
  return { kind: 'digest', index, digest }
}

function readDurableIndexItem(
  tuple: readonly unknown[],
): Extract<NodeItem, { kind: 'durable_index' }> | undefined {
  const index = tuple[1]
  if (tuple.length !== 2 || !isInteger(index, 0, Number.MAX_SAFE_INTEGER)) return undefined
  return { kind: 'durable_index', index }
}

function readLowItem(tuple: readonly unknown[]): Extract<NodeItem, { kind: 'low' }> | undefined {
  const resource = tuple[1]
  const freeBytes = tuple[2]
  const reserveBytes = tuple[3]
  if (
    tuple.length !== 4 ||
    (resource !== 'disk' && resource !== 'memory') ||
    !isInteger(freeBytes, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(reserveBytes, 0, Number.MAX_SAFE_INTEGER)
  )
    return undefined
  return { kind: 'low', resource, freeBytes, reserveBytes }
}

function readSnapshotOfferItem(
  tuple: readonly unknown[],
): Extract<NodeItem, { kind: 'snapshot_offer' }> | undefined {
  const start = readLogStart(tuple[1])
  if (tuple.length !== 2 || start === undefined) return undefined
  return { kind: 'snapshot_offer', start }
}

function readSnapshotWantItem(
  tuple: readonly unknown[],
): Extract<NodeItem, { kind: 'snapshot_want' }> | undefined {
  const index = tuple[1]
  const sequence = tuple[2]
  if (
    tuple.length !== 3 ||
    !isInteger(index, 0, Number.MAX_SAFE_INTEGER) ||
    (sequence !== null && !isInteger(sequence, 0, Number.MAX_SAFE_INTEGER))
  )
    return undefined
  return { kind: 'snapshot_want', index, sequence: sequence ?? undefined }
}

function readSnapshotChunkItem(
  tuple: readonly unknown[],
): Extract<NodeItem, { kind: 'snapshot_chunk' }> | undefined {
  const index = tuple[1]
  const data = readBytes(tuple[2])
  if (tuple.length !== 3 || !isInteger(index, 0, Number.MAX_SAFE_INTEGER) || data === undefined)
    return undefined
  return { kind: 'snapshot_chunk', index, data }
}

function readMemberRequestItem(
  tuple: readonly unknown[],
): Extract<NodeItem, { kind: 'member_request' }> | undefined {
  const number = tuple[1]
  const request = readMemberRequest(tuple[2])
  if (tuple.length !== 3 || !isInteger(number, 0, Number.MAX_SAFE_INTEGER) || request === undefined)
    return undefined
  return { kind: 'member_request', number, request }
}

function readMemberReplyItem(
  tuple: readonly unknown[],
): Extract<NodeItem, { kind: 'member_reply' }> | undefined {
  const number = tuple[1]
  const reply = readMemberReply(tuple[2])
  if (tuple.length !== 3 || !isInteger(number, 0, Number.MAX_SAFE_INTEGER) || reply === undefined)
    return undefined
  return { kind: 'member_reply', number, reply }
}

function readPriorityItem(tuple: readonly unknown[]): Extract<NodeItem, { kind: 'priority' }> | undefined {
  const priority = tuple[1]
  const canLead = tuple[2]
  if (tuple.length !== 3 || !isInteger(priority, 0, Number.MAX_SAFE_INTEGER) || typeof canLead !== 'boolean')
    return undefined
  return { kind: 'priority', priority, canLead }
}

function readChosenItem(tuple: readonly unknown[]): Extract<NodeItem, { kind: 'chosen' }> | undefined {
  const term = tuple[1]
  if (tuple.length !== 2 || !isInteger(term, 0, Number.MAX_SAFE_INTEGER)) return undefined
  return { kind: 'chosen', term }
}

function readFitnessItem(tuple: readonly unknown[]): Extract<NodeItem, { kind: 'fitness' }> | undefined {
  const reaches = tuple[1]
  const writeMs = tuple[2]
  if (
    tuple.length !== 3 ||
    !isIntegers(reaches, 0, Number.MAX_SAFE_INTEGER) ||
    (writeMs !== null && !isInteger(writeMs, 0, Number.MAX_SAFE_INTEGER))
  )
    return undefined
  return { kind: 'fitness', reaches, writeMs: writeMs ?? undefined }
}

function readWallClockItem(tuple: readonly unknown[]): Extract<NodeItem, { kind: 'wall_clock' }> | undefined {
  const wallMs = tuple[1]
  if (tuple.length !== 2 || !isInteger(wallMs, 0, Number.MAX_SAFE_INTEGER)) return undefined
  return { kind: 'wall_clock', wallMs }
}

function readRenewItem(tuple: readonly unknown[]): Extract<NodeItem, { kind: 'renew' }> | undefined {
  const number = tuple[1]
  const sessions = tuple[2]
  if (
    tuple.length !== 3 ||
    !isInteger(number, 0, Number.MAX_SAFE_INTEGER) ||
    !isIntegers(sessions, 0, Number.MAX_SAFE_INTEGER)
  )
    return undefined
  return { kind: 'renew', number, sessions }
}

function readRenewedItem(tuple: readonly unknown[]): Extract<NodeItem, { kind: 'renewed' }> | undefined {
  const number = tuple[1]
  const index = tuple[2]
  const refused = tuple[3]
  if (
    tuple.length !== 4 ||
    !isInteger(number, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(index, 0, Number.MAX_SAFE_INTEGER) ||
    !isIntegers(refused, 0, Number.MAX_SAFE_INTEGER)
  )
    return undefined
  return { kind: 'renewed', number, index, refused }
}

export function readHello(tuple: unknown): Hello | undefined {
  if (!Array.isArray(tuple)) return undefined
  const version = tuple[0]
  const clusterId = tuple[1]
  const from = tuple[2]
  const to = tuple[3]
  const address = tuple[4]
  const configIndex = tuple[5]
  const level = tuple[6]
  const disk = tuple[7]
  const lastIndex = tuple[8]
  const foundingId = tuple[9]
  const purpose = tuple[10]
  if (
    !isInteger(version, 0, Number.MAX_SAFE_INTEGER) ||
    typeof clusterId !== 'string' ||
    !isInteger(from, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(to, 0, Number.MAX_SAFE_INTEGER) ||
    typeof address !== 'string' ||
    !isInteger(configIndex, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(level, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(disk, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(lastIndex, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(foundingId, 0, Number.MAX_SAFE_INTEGER) ||
    (purpose !== 'replication' && purpose !== 'recovery')
  )
    return undefined
  if (tuple.length === 11)
    return {
      version,
      clusterId,
      from,
      to,
      address,
      configIndex,
      level,
      disk,
      lastIndex,
      foundingId,
      purpose,
      client: '',
      knownDisk: 0,
      leader: 0,
      isFencedOff: false,
    }
  const client = tuple[11]
  const knownDisk = tuple[12]
  const leader = tuple[13]
  if (
    typeof client !== 'string' ||
    !isInteger(knownDisk, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(leader, 0, Number.MAX_SAFE_INTEGER)
  )
    return undefined
  if (tuple.length === 14)
    return {
      version,
      clusterId,
      from,
      to,
      address,
      configIndex,
      level,
      disk,
      lastIndex,
      foundingId,
      purpose,
      client,
      knownDisk,
      leader,
      isFencedOff: false,
    }
  const isFencedOff = tuple[14]
  if (tuple.length < 15 || typeof isFencedOff !== 'boolean') return undefined
  return {
    version,
    clusterId,
    from,
    to,
    address,
    configIndex,
    level,
    disk,
    lastIndex,
    foundingId,
    purpose,
    client,
    knownDisk,
    leader,
    isFencedOff,
  }
}

export function readCloseReason(tuple: unknown): CloseReason | undefined {
  if (!Array.isArray(tuple)) return undefined
  const reason = tuple[0]
  const fenceReason = tuple[1]
  if (
    tuple.length < 2 ||
    typeof reason !== 'string' ||
    (fenceReason !== null && fenceReason !== 'other_disk' && fenceReason !== 'earlier_copy')
  )
    return undefined
  return { reason, fenceReason: fenceReason ?? undefined }
}

export function readLogPosition(tuple: unknown): LogPosition | undefined {
  if (!Array.isArray(tuple)) return undefined
  const index = tuple[0]
  const term = tuple[1]
  if (
    tuple.length !== 2 ||
    !isInteger(index, 0, Number.MAX_SAFE_INTEGER) ||
    !isInteger(term, 0, Number.MAX_SAFE_INTEGER)
  )
    return undefined
  return { index, term }
}

export function readRecoveryRequest(tuple: unknown): RecoveryRequest | undefined {
  if (!Array.isArray(tuple)) return undefined
  switch (tuple[0]) {
    case 1:
      return readLogRecoveryRequest(tuple)
    case 2:
      return readCheckpointRecoveryRequest(tuple)
    case 3:
      return readChunkRecoveryRequest(tuple)
    default:
      return undefined
  }
}

function readLogRecoveryRequest(tuple: readonly unknown[]): LogRecoveryRequest | undefined {
  const last = readLogPosition(tuple[1])
  if (tuple.length !== 2 || last === undefined) return undefined
  return { kind: 'log', last }
}

function readCheckpointRecoveryRequest(tuple: readonly unknown[]): CheckpointRecoveryRequest | undefined {
  if (tuple.length !== 1) return undefined
  return { kind: 'checkpoint' }
}

function readChunkRecoveryRequest(tuple: readonly unknown[]): ChunkRecoveryRequest | undefined {
  const sequence = tuple[1]
  if (tuple.length !== 2 || !isInteger(sequence, 0, Number.MAX_SAFE_INTEGER)) return undefined
  return { kind: 'chunk', sequence }
}

export function readLogResponse(tuple: unknown): LogResponse | undefined {
  if (!Array.isArray(tuple)) return undefined
  const newestFirst = readList(tuple[0], readBytes)
  if (tuple.length !== 1 || newestFirst === undefined) return undefined
  return { newestFirst }
}

export function readCheckpointResponse(tuple: unknown): CheckpointResponse | undefined {
  if (!Array.isArray(tuple)) return undefined
  const start = tuple[0] === null ? undefined : readLogStart(tuple[0])
  if (tuple.length !== 1 || (start === undefined && tuple[0] !== null)) return undefined
  return { start }
}

export function readChunkResponse(tuple: unknown): ChunkResponse | undefined {
  if (!Array.isArray(tuple)) return undefined
  const isLast = tuple[0]
  const data = readBytes(tuple[1])
  if (tuple.length !== 2 || typeof isLast !== 'boolean' || data === undefined) return undefined
  return { isLast, data }
}

/** The feature level that introduced each. */
export const LEVELS: Readonly<Record<Message['kind'] | NodeItem['kind'], number>> = {
  request_vote: 1,
  request_vote_response: 1,
  append_entries: 1,
  append_entries_response: 1,
  commit: 1,
  read_index: 1,
  read_index_response: 1,
  timeout_now: 1,
  forward: 1,
  digest: 1,
  durable_index: 1,
  low: 1,
  snapshot_offer: 1,
  snapshot_want: 1,
  snapshot_chunk: 1,
  member_request: 1,
  member_reply: 1,
  priority: 4,
  chosen: 4,
  fitness: 5,
  wall_clock: 8,
  renew: 8,
  renewed: 8,
}
