/** What a peer may cost this node, in bytes and milliseconds. */

/** No item is added to a frame of this size. A single item always fits. */
export const FRAME_BYTES = 1024 * 1024
/** Waiting for one peer, with the frame in progress. Further items are dropped: Raft sends them again. */
export const BUFFER_BYTES_MAX = 16 * 1024 * 1024
/** What fits into the buffer fits into a frame; the rest is for the frame's own few bytes. */
export const FRAME_BYTES_MAX = BUFFER_BYTES_MAX + 1024
export const HELLO_BYTES_MAX = 1024
/** Of a welcome, or of the reason why a peer closes the connection. */
export const ANSWER_BYTES_MAX = 4 * 1024

/** Between two pings. */
export const PING_MS = 2_500
/** A connection on which nothing arrives for this many pings is closed. */
export const SILENT_PINGS_MAX = 3
/** Pongs that the operating system has not accepted yet. On a slow link, they wait behind a frame. */
export const OPEN_PINGS_MAX = 24
/** For the other end to read why its connection is closed. */
export const LINGER_MS = 1_000
/** From dialling to the welcome. */
export const DIAL_MS = 2_000
/** From accepting a connection to its hello. */
export const HELLO_MS = 5_000

/** Of a node that only responds to recovery requests. */
export const RECOVERY_CONNECTIONS_MAX = 64
/** Incomplete frames and unread responses, of all peers together. */
export const PARTS_BYTES_MAX = 8 * FRAME_BYTES_MAX

/** Until a peer has responded to a recovery request, which it reads from its disk. */
export const RECOVERY_RESPONSE_MS = 10_000
/** From one recovery request to the next: an open checkpoint keeps LevelDB from deleting what was replaced since. */
export const RECOVERY_IDLE_MS = 60_000

/** A removed member stays connected for this long, so that it learns of its removal. */
export const CLOSE_NOTICE_MS = 1_000
/** Peers whose hello is remembered. */
export const INBOUND_PEERS_MAX = 64

export const BACKOFF_FIRST_MS = 50
export const BACKOFF_MAX_MS = 1_000
