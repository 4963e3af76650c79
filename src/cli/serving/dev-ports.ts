/** The port for peers is this far from the port for clients. A single node has no peers, but listens for them. */
export const PEER_PORT_OFFSET = 100
export const ADMIN_PORT_OFFSET = 200
export const REDIS_PORT_OFFSET = 300
