/** Assumed if the system doesn't tell the limit. Enough for every connection that a node allows. */
const UNKNOWN = 65_536
/**
 * For the node itself: log and records, which LevelDB maps into memory, checkpoints, backups, and what Node.js needs.
 */
const OWN = 64
/** Connections of the port for peers, and of that for operators. */
const SMALL_PORT_MAX = 256
const SMALL_PORT_SHARE = 1 / 8
/** Connections to other nodes. The rest is for clients. */
const OUTBOUND_SHARE = 1 / 16
const CLIENTS_MIN = 16

/** The number of connections that each port accepts. */
export interface ConnectionsByPort {
  readonly clients: number
  readonly peers: number
  readonly operators: number
}

/** How many files and sockets this process may have open. Node.js raises the limit as far as it may when it starts. */
export function descriptorsMax(): number {
  if (process.report === undefined) return UNKNOWN
  // Otherwise the report resolves the host names of all connections.
  Object.assign(process.report, { excludeNetwork: true })
  const report = process.report.getReport() as {
    userLimits?: { open_files?: { soft: number | 'unlimited' } }
  }
  const soft = report.userLimits?.open_files?.soft
  return typeof soft === 'number' ? soft : UNKNOWN
}

/** Divides the descriptors so that connections never use up those that the node needs to write its log. */
export function connectionLimits(descriptors: number, clientsMax: number): ConnectionsByPort {
  const ofSmallPort = Math.min(SMALL_PORT_MAX, Math.floor(descriptors * SMALL_PORT_SHARE))
  const left = descriptors - OWN - 2 * ofSmallPort - Math.floor(descriptors * OUTBOUND_SHARE)
  return {
    peers: ofSmallPort,
    operators: ofSmallPort,
    clients: Math.max(CLIENTS_MIN, Math.min(clientsMax, left)),
  }
}
