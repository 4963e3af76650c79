import type { Attack } from './attack.js'
import { cancelledBackups, cancelledCalls, earlyCancels, endedCalls } from './attacks/abandoned-calls.js'
import {
  crowdedWatch,
  largeFrames,
  largeSessions,
  renewingStreams,
  updateFlood,
  wideClaims,
} from './attacks/busy-streams.js'
import {
  closedConnections,
  flood,
  manyConnections,
  pageFlood,
  unreadReplies,
  waitingRequests,
} from './attacks/greedy-calls.js'

/** By the name on the command line. */
export const ATTACKS: Readonly<Record<string, Attack>> = {
  // It comes first, because a gateway that has just started is several times slower.
  flood,
  'page-flood': pageFlood,
  'unread-replies': unreadReplies,
  'waiting-requests': waitingRequests,
  'many-connections': manyConnections,
  'closed-connections': closedConnections,
  'cancelled-calls': cancelledCalls,
  'early-cancels': earlyCancels,
  'ended-calls': endedCalls,
  'cancelled-backups': cancelledBackups,
  'crowded-watch': crowdedWatch,
  'renewing-streams': renewingStreams,
  'update-flood': updateFlood,
  'large-frames': largeFrames,
  'wide-claims': wideClaims,
  'large-sessions': largeSessions,
}
