/**
 * Defines all messages between nodes. `npm run generate` writes `generated.ts` from this file. The messages
 * are documented with their types, in `raft/message.ts` and `ports/transport.ts`.
 *
 * As with commands, anything added after a release belongs to the next feature level, and is not sent below
 * that level.
 */

import {
  bytes,
  choice,
  flag,
  integer,
  list,
  optional,
  optionalProperty,
  struct,
  text,
  union,
} from '../../protocol/schema/kinds.js'
import { CHANGE_CODES } from '../../replica/ports/member-requests.js'
import { BATCH_COMMANDS_MAX } from '../../replica/ports/proposal-batch.js'

const COUNT = integer(0, Number.MAX_SAFE_INTEGER)
const POSITIVE = integer(1, Number.MAX_SAFE_INTEGER)

/** The codec does not validate a configuration, because Raft does. */
const CONFIGURATION = struct('Configuration', {
  common: { voters: [list(COUNT)], outgoing: [list(COUNT)], learners: [list(COUNT)] },
})

const ENTRY = struct('Entry', {
  common: { index: [COUNT], term: [COUNT], payload: [bytes] },
  rare: { config: [optionalProperty(CONFIGURATION)] },
})

const LOG_START = struct('LogStart', {
  common: { index: [COUNT], term: [COUNT], config: [CONFIGURATION] },
})

/** Raft messages are numbered below 16 and other items from 16, so a frame can mix them without a wrapper. */
export const MESSAGE = union('Message', '', 'kind', '', {
  request_vote: {
    number: 1,
    common: { term: [COUNT], preVote: [flag], transfer: [flag], lastIndex: [COUNT], lastTerm: [COUNT] },
  },
  request_vote_response: {
    number: 2,
    common: { term: [COUNT], preVote: [flag], granted: [flag] },
  },
  append_entries: {
    number: 3,
    common: {
      term: [COUNT],
      prevIndex: [COUNT],
      prevTerm: [COUNT],
      entries: [list(ENTRY)],
      commit: [COUNT],
      round: [COUNT],
    },
  },
  append_entries_response: {
    number: 4,
    common: {
      term: [COUNT],
      accepted: [flag],
      index: [COUNT],
      hintIndex: [COUNT],
      hintTerm: [COUNT],
      round: [COUNT],
    },
  },
  commit: { number: 5, common: { term: [COUNT], commit: [COUNT] } },
  read_index: { number: 6, common: { term: [COUNT], id: [COUNT] } },
  read_index_response: { number: 7, common: { term: [COUNT], id: [COUNT], index: [COUNT] } },
  timeout_now: { number: 8, common: { term: [COUNT] } },
})

/** `first` must be positive, because lower numbers are reserved for the leader's own proposals. */
const PROPOSAL_BATCH = struct('ProposalBatch', {
  common: { origin: [COUNT], first: [POSITIVE], count: [integer(1, BATCH_COMMANDS_MAX)], commands: [bytes] },
})

const ADDRESSED = { id: [COUNT], peer: [text()], client: [text()] } as const

const MEMBER_REQUEST = union('MemberRequest', 'MemberRequest', 'op', '', {
  list: { number: 1 },
  add: { number: 2, common: ADDRESSED },
  update: { number: 3, common: ADDRESSED },
  promote: { number: 4, common: { id: [COUNT] } },
  remove: { number: 5, common: { id: [COUNT] } },
  transfer: { number: 6, common: { id: [COUNT] } },
})

const MEMBER_PROGRESS = struct('MemberProgress', {
  common: { ...ADDRESSED, isVoter: [flag], match: [COUNT], connected: [flag] },
})

const MEMBER_REPLY = union('MemberReply', 'MemberReply', 'kind', '', {
  listed: {
    number: 1,
    common: { leader: [COUNT], lastIndex: [COUNT], members: [list(MEMBER_PROGRESS)], changing: [flag] },
  },
  changed: { number: 2 },
  transferred: { number: 3, common: { leader: [COUNT] } },
  refused: { number: 4, common: { code: [choice(...CHANGE_CODES)], message: [text()] } },
})

export const NODE_ITEM = union('NodeItem', 'Item', 'kind', '', {
  forward: { number: 16, common: { batch: [PROPOSAL_BATCH] } },
  digest: { number: 17, common: { index: [COUNT], digest: [COUNT] } },
  durable_index: { number: 18, common: { index: [COUNT] } },
  low: {
    number: 19,
    common: { resource: [choice('disk', 'memory')], freeBytes: [COUNT], reserveBytes: [COUNT] },
  },
  snapshot_offer: { number: 20, common: { start: [LOG_START] } },
  snapshot_want: { number: 21, common: { index: [COUNT], sequence: [optional(COUNT)] } },
  snapshot_chunk: { number: 22, common: { index: [COUNT], data: [bytes] } },
  member_request: { number: 23, common: { number: [COUNT], request: [MEMBER_REQUEST] } },
  member_reply: { number: 24, common: { number: [COUNT], reply: [MEMBER_REPLY] } },
  priority: { number: 25, since: 4, common: { priority: [COUNT], canLead: [flag] } },
  chosen: { number: 26, since: 4, common: { term: [COUNT] } },
  fitness: { number: 27, since: 5, common: { reaches: [list(COUNT)], writeMs: [optional(COUNT)] } },
  wall_clock: { number: 28, since: 8, common: { wallMs: [COUNT] } },
  renew: { number: 29, since: 8, common: { number: [COUNT], sessions: [list(COUNT)] } },
  renewed: { number: 30, since: 8, common: { number: [COUNT], index: [COUNT], refused: [list(COUNT)] } },
})

export const HELLO = struct('Hello', {
  doc: 'The first frame of a connection.',
  isOpen: true,
  common: {
    version: [COUNT],
    clusterId: [text()],
    from: [COUNT],
    to: [COUNT],
    address: [
      text(),
      "'host:port' of the sender, for a node that does not know it yet; '' if the sender expects no connection in return.",
    ],
    configIndex: [COUNT, 'Of the newest configuration that the sender knows: see `PeerDirectory`.'],
    level: [COUNT, "The highest feature level that the sender's version knows."],
    disk: [COUNT, 'The disk that the sender is on.'],
    lastIndex: [COUNT, "The last entry of the sender's log."],
    foundingId: [COUNT, "The founding id of the sender's cluster; 0 if the sender does not know it yet."],
    purpose: [
      choice('replication', 'recovery'),
      'Whether items follow, or the requests of a peer whose disk is damaged.',
    ],
  },
  rare: {
    client: [text(), "'host:port' of the sender for clients; '' if it does not say."],
    knownDisk: [COUNT, 'The disk on which the sender knows the receiver; 0 if it knows none.'],
    leader: [COUNT, "The sender's leader; 0 if it has none."],
  },
  later: {
    6: {
      isFencedOff: [
        flag,
        'A peer has refused the disk of the sender, which therefore sends and accepts no items.',
      ],
    },
  },
})

export const CLOSE_REASON = struct('CloseReason', {
  doc: 'The last frame of a connection.',
  isOpen: true,
  common: {
    reason: [text()],
    fenceReason: [optional(choice('other_disk', 'earlier_copy')), 'The receiver has lost acknowledged data.'],
  },
})

const LOG_POSITION = struct('LogPosition', { common: { index: [COUNT], term: [COUNT] } })

export const RECOVERY_REQUEST = union(
  'RecoveryRequest',
  'RecoveryRequest',
  'kind',
  'After hello and welcome, a connection for recovery consists of requests and responses, a frame each, one at a time.',
  {
    log: {
      number: 1,
      doc: 'For the log that ends there. The response is a `LogResponse`.',
      common: { last: [LOG_POSITION] },
    },
    checkpoint: { number: 2, doc: 'Opens the newest checkpoint. The response is a `CheckpointResponse`.' },
    chunk: {
      number: 3,
      doc: 'For a chunk of the open checkpoint. The response is a `ChunkResponse`.',
      common: { sequence: [COUNT] },
    },
  },
)

export const LOG_RESPONSE = struct('LogResponse', {
  common: { newestFirst: [list(bytes), 'Each entry with its checksum.'] },
})

export const CHECKPOINT_RESPONSE = struct('CheckpointResponse', {
  common: { start: [optional(LOG_START), 'Undefined: there is no checkpoint.'] },
})

export const CHUNK_RESPONSE = struct('ChunkResponse', { common: { isLast: [flag], data: [bytes] } })
