/** The descriptor limit to assume if the system does not report one. */
const UNKNOWN = 65_536
/**
 * Descriptors reserved for the node's own files: the log, LevelDB, checkpoints, backups and Node.js itself.
 */
const OWN = 64
/** The peer port and the admin port each accept at most this many connections. */
const SMALL_PORT_MAX = 256
const SMALL_PORT_SHARE = 1 / 8
const OUTBOUND_SHARE = 1 / 16
const CLIENTS_MIN = 16

export interface ConnectionsByPort {
  readonly clients: number
  readonly peers: number
  readonly operators: number
}

/**
 * Returns how many files and sockets this process may have open. Node.js raises this to the hard limit at
 * startup.
 */
export function descriptorsMax(): number {
  if (process.report === undefined) return UNKNOWN
  // Without this flag, the report would resolve the host names of all connections.
  Object.assign(process.report, { excludeNetwork: true })
  const report = process.report.getReport() as {
    userLimits?: { open_files?: { soft: number | 'unlimited' } }
  }
  const soft = report.userLimits?.open_files?.soft
  return typeof soft === 'number' ? soft : UNKNOWN
}

/** Divides the descriptors among the ports, leaving enough for the node to write its log. */
export function connectionLimits(descriptors: number, clientsMax: number): ConnectionsByPort {
  const ofSmallPort = Math.min(SMALL_PORT_MAX, Math.floor(descriptors * SMALL_PORT_SHARE))
  const left = descriptors - OWN - 2 * ofSmallPort - Math.floor(descriptors * OUTBOUND_SHARE)
  return {
    peers: ofSmallPort,
    operators: ofSmallPort,
    clients: Math.max(CLIENTS_MIN, Math.min(clientsMax, left)),
  }
}
