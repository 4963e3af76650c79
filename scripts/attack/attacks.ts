import type { Attack } from './attack.js'
import { cancelledBackups, slowBackups } from './attacks/backups.js'
import { attack as bursts } from './attacks/bursts.js'
import { busyStreams, renewingStreams } from './attacks/busy-streams.js'
import { attack as callChurn } from './attacks/call-churn.js'
import { diagnostics, endedWatches, slowRefusals } from './attacks/crowded-queues.js'
import { attack as crowdedWatch } from './attacks/crowded-watch.js'
import { attack as deadlockSearches } from './attacks/deadlock-searches.js'
import { attack as earlyCancels } from './attacks/early-cancels.js'
import { attack as endedCalls } from './attacks/ended-calls.js'
import { falseLearners, falseTlsLearners } from './attacks/false-learners.js'
import { attack as flood } from './attacks/flood.js'
import { paddedWatches, unfinishedFrames } from './attacks/full-buffers.js'
import { attack as fullPort } from './attacks/full-port.js'
import { attack as halfSent } from './attacks/half-sent.js'
import { attack as headerChurn } from './attacks/header-churn.js'
import { attack as idle } from './attacks/idle.js'
import { attack as invalidHeaders } from './attacks/invalid-headers.js'
import { attack as keyUpdates } from './attacks/key-updates.js'
import { attack as largePolicies } from './attacks/large-policies.js'
import { attack as largeRequests } from './attacks/large-requests.js'
import { attack as largeResults } from './attacks/large-results.js'
import { attack as largeSessions } from './attacks/large-sessions.js'
import { attack as leaderKilled } from './attacks/leader-killed.js'
import { attack as locksWithoutEnd } from './attacks/locks-without-end.js'
import { attack as longKeys } from './attacks/long-keys.js'
import { attack as longNames } from './attacks/long-names.js'
import { attack as manyCalls } from './attacks/many-calls.js'
import { attack as manyConnections } from './attacks/many-connections.js'
import { attack as openedWindows } from './attacks/opened-windows.js'
import { attack as overflowingWindows } from './attacks/overflowing-windows.js'
import { attack as oversizedMessages } from './attacks/oversized-messages.js'
import { attack as pacedHeaders } from './attacks/paced-headers.js'
import { attack as pageFlood } from './attacks/page-flood.js'
import { attack as pausedPieces } from './attacks/paused-pieces.js'
import { attack as pausedReads } from './attacks/paused-reads.js'
import { attack as peerFrames } from './attacks/peer-frames.js'
import { attack as pipelines } from './attacks/pipelines.js'
import { attack as reentrantSearches } from './attacks/reentrant-searches.js'
import { crowdedUpdates, refusedUpdates } from './attacks/refused-updates.js'
import { attack as renewalRounds } from './attacks/renewal-rounds.js'
import { attack as renewals } from './attacks/renewals.js'
import { attack as repeatedRefusals } from './attacks/repeated-refusals.js'
import { attack as restarts } from './attacks/restarts.js'
import { attack as restingWaits } from './attacks/resting-waits.js'
import { attack as resumedStreams } from './attacks/resumed-streams.js'
import { attack as silentConnections } from './attacks/silent-connections.js'
import { extraCertificates, attack as slowCertificates } from './attacks/slow-certificates.js'
import { attack as smallEntries } from './attacks/small-entries.js'
import { attack as smallFrames } from './attacks/small-frames.js'
import { attack as tinyRecords } from './attacks/tiny-records.js'
import {
  anonymousHeaders,
  closedConnections,
  resetConnections,
  tlsConnections,
} from './attacks/tls-connections.js'
import { attack as unreadJson } from './attacks/unread-json.js'
import { attack as unreadReplies } from './attacks/unread-replies.js'
import { attack as untakenFrames } from './attacks/untaken-frames.js'
import { attack as updateFlood } from './attacks/update-flood.js'
import { attack as waitingRequests } from './attacks/waiting-requests.js'
import { attack as wideClaims } from './attacks/wide-claims.js'

/** By the name on the command line. */
export const ATTACKS: Readonly<Record<string, Attack>> = {
  idle,
  'silent-connections': silentConnections,
  'half-sent': halfSent,
  'unread-replies': unreadReplies,
  'many-calls': manyCalls,
  'small-frames': smallFrames,
  bursts,
  pipelines,
  'peer-frames': peerFrames,
  'leader-killed': leaderKilled,
  flood,
  'locks-without-end': locksWithoutEnd,
  restarts,
  'large-requests': largeRequests,
  'large-results': largeResults,
  'large-sessions': largeSessions,
  'page-flood': pageFlood,
  'crowded-watch': crowdedWatch,
  'resting-waits': restingWaits,
  'untaken-frames': untakenFrames,
  'wide-claims': wideClaims,
  renewals,
  'large-policies': largePolicies,
  'unread-json': unreadJson,
  'key-updates': keyUpdates,
  'many-connections': manyConnections,
  'tls-connections': tlsConnections,
  'closed-connections': closedConnections,
  'reset-connections': resetConnections,
  'anonymous-headers': anonymousHeaders,
  'padded-watches': paddedWatches,
  'unfinished-frames': unfinishedFrames,
  'paused-pieces': pausedPieces,
  'opened-windows': openedWindows,
  'repeated-refusals': repeatedRefusals,
  'oversized-messages': oversizedMessages,
  'invalid-headers': invalidHeaders,
  'call-churn': callChurn,
  'header-churn': headerChurn,
  'long-keys': longKeys,
  'slow-certificates': slowCertificates,
  'ended-calls': endedCalls,
  'early-cancels': earlyCancels,
  'resumed-streams': resumedStreams,
  'paused-reads': pausedReads,
  'paced-headers': pacedHeaders,
  'reentrant-searches': reentrantSearches,
  'deadlock-searches': deadlockSearches,
  'busy-streams': busyStreams,
  'renewing-streams': renewingStreams,
  'renewal-rounds': renewalRounds,
  'update-flood': updateFlood,
  'full-port': fullPort,
  'small-entries': smallEntries,
  'ended-watches': endedWatches,
  diagnostics,
  'slow-refusals': slowRefusals,
  'overflowing-windows': overflowingWindows,
  'waiting-requests': waitingRequests,
  'tiny-records': tinyRecords,
  'extra-certificates': extraCertificates,
  'false-learners': falseLearners,
  'false-tls-learners': falseTlsLearners,
  'long-names': longNames,
  'refused-updates': refusedUpdates,
  'crowded-updates': crowdedUpdates,
  'slow-backups': slowBackups,
  'cancelled-backups': cancelledBackups,
}
