export { assert, InvariantError } from './assert.js'
export { RAFT_DEFAULTS, type RaftConfig } from './config.js'
export { Entries, entryBytes } from './entries.js'
export { checkLog, checkState, checkTransition, type NodeView } from './invariants.js'
export type {
  FollowerProgress,
  IgnoredReason,
  IgnoredRequest,
  Input,
  LeaderRequest,
  OutgoingMessage,
  Output,
  ReadResult,
  Status,
  ViolationReason,
  Write,
} from './io.js'
export { isJoint, isValidConfiguration, isVoter, membersOf, NO_MEMBERS, quorumValue } from './membership.js'
export type {
  AppendEntries,
  AppendEntriesResponse,
  Message,
} from './message.js'
export { RaftNode } from './node.js'
export { SafetyChecker } from './safety-checker.js'
export {
  type Configuration,
  type Entry,
  type HardState,
  type LogIndex,
  type LogStart,
  type MemberSet,
  NOBODY,
  type NodeId,
  TERM_MAX,
  type Term,
} from './types.js'
