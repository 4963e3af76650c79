import type { NodeId } from '../../../raft/index.js'

/**
 * Commands that one node proposes together. They stay encoded until they are applied. The reply to the k-th
 * command goes to the request that waits at `origin` under the number `first + k`.
 */
export interface ProposalBatch {
  /** The node that received the requests. */
  readonly origin: NodeId
  /**
   * The number of the first command. It is negative in a leader-only batch, which is never forwarded. Each
   * process numbers its commands from a random start.
   */
  readonly first: number
  readonly count: number
  /** The encoded commands: see `payload.ts`. */
  readonly commands: Uint8Array
}

/** A batch is limited because all its commands are applied in one turn of the event loop. */
export const BATCH_COMMANDS_MAX = 1_024
/** The limit for the encoded commands of a forwarded batch. Nodes send much less. */
export const BATCH_BYTES_MAX = 1024 * 1024

/** True for a leader-only batch, which the leader has proposed on its own behalf. */
export function isOfLeader({ first }: ProposalBatch): boolean {
  return first < 0
}
