/** Limits on the memory and time that a peer may cost this node. */

/** A frame takes no more items once it has reached this size. A single item always fits. */
export const FRAME_BYTES = 1024 * 1024
/** The most that is buffered for one peer, including the frame in progress. Further items are dropped. */
export const BUFFER_BYTES_MAX = 16 * 1024 * 1024
/** A frame can hold a full buffer, plus its own overhead. */
export const FRAME_BYTES_MAX = BUFFER_BYTES_MAX + 1024
export const HELLO_BYTES_MAX = 1024
/** The size limit of a welcome, or of the reason why a peer closes the connection. */
export const ANSWER_BYTES_MAX = 4 * 1024

export const PING_MS = 2_500
/** A connection on which nothing arrives for this many pings is closed. */
export const SILENT_PINGS_MAX = 3
/** The most pongs that may wait to be written. They pile up behind a large frame on a slow link. */
export const OPEN_PINGS_MAX = 24
/** How long a closing connection stays open, so that the other end can read the reason. */
export const LINGER_MS = 1_000
/** The time allowed from dialling to the welcome. */
export const DIAL_MS = 2_000
/** The time allowed from accepting a connection to its hello. */
export const HELLO_MS = 5_000

/** The connection limit of a node that only serves recovery requests. */
export const RECOVERY_CONNECTIONS_MAX = 64
/** The memory limit for the incomplete frames and unread responses of all peers together. */
export const PARTS_BYTES_MAX = 8 * FRAME_BYTES_MAX

/** The time allowed for a peer to answer a recovery request from its disk. */
export const RECOVERY_RESPONSE_MS = 10_000
/**
 * The time allowed between two recovery requests. It is limited because an open checkpoint keeps LevelDB from
 * deleting old data.
 */
export const RECOVERY_IDLE_MS = 60_000

/** A removed member stays connected for this long, so that it learns of its removal. */
export const CLOSE_NOTICE_MS = 1_000
export const INBOUND_PEERS_MAX = 64

export const BACKOFF_FIRST_MS = 50
export const BACKOFF_MAX_MS = 1_000
