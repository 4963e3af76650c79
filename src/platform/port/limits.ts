/** Limits on what the clients of a port may use. Those per client leave room for others. */
export interface ConnectionLimits {
  readonly connectionsMax: number
  /** From one IP address. */
  readonly connectionsPerAddressMax: number
  /** Incomplete or unread messages, requests of calls in progress, replies that the clients have not accepted or that the kernel may hold, and the buffers for statuses. */
  readonly bufferedBytesMax: number
  readonly bufferedBytesPerConnectionMax: number
  /** From the beginning of a connection to its first complete message. */
  readonly silentMsMax: number
}

/** Of a port for gRPC. */
export interface PortLimits extends ConnectionLimits {
  /** Open at the same time. */
  readonly callsMax: number
  readonly callsPerConnectionMax: number
  /** Of the methods for which a connection has one spare call beyond these limits. */
  readonly essentialPaths: ReadonlySet<string>
  /** For the method at this path. */
  readonly messageBytesMax: (path: string) => number
  /** From the end of the last call on a connection to the next call. */
  readonly idleMsMax: number
  /** From the first byte of a message to its last, and from the beginning of a call to its request. */
  readonly messageMsMax: number
  /** While replies wait: since the client last accepted one. */
  readonly untakenMsMax: number
  /** Between two pings. A client has at least as long to acknowledge one. */
  readonly pingMs: number
}

/** Bytes of the headers of a call; 8 KiB is also the default limit of gRPC. */
export const METADATA_BYTES_MAX = 8 * 1024
/**
 * Approximate memory of a call in gRPC and HTTP/2. It counts as received data until its first request is complete: a client
 * can start a call with 20 bytes, without a credential or a session.
 */
export const CALL_BYTES = 24 * 1024
/** Approximate memory of a call that has not been passed to gRPC: its HTTP/2 stream. */
export const WAITING_CALL_BYTES = 3 * 1024
/**
 * One read of a socket. HTTP/2 handles all of it without a pause, and a client can start and reset a call with 28 bytes,
 * which takes some 40 µs.
 */
export const READ_BYTES_MAX = 4 * 1024
/** Replies of up to this size may wait forever. */
export const UNTAKEN_BYTES_FREE = 64 * 1024

/** The current use of a port, as `status` shows it. */
export interface ConnectionFigures {
  readonly connections: number
  readonly connectionsMax: number
  readonly connectionsPerAddressMax: number
  readonly bufferedBytes: number
  readonly bufferedBytesMax: number
  readonly bufferedBytesPerConnectionMax: number
  /** Since the start: connections that were not accepted, and those that were closed because they exceeded a limit. */
  readonly connectionsRefused: number
  readonly connectionsClosed: number
}

/** Of a port for gRPC. */
export interface PortFigures extends ConnectionFigures {
  readonly calls: number
  readonly callsMax: number
  readonly callsPerConnectionMax: number
  readonly callsRefused: number
}
