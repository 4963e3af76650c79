/** The offsets from the client port. Even a single node listens for peers. */
export const PEER_PORT_OFFSET = 100
export const ADMIN_PORT_OFFSET = 200
export const REDIS_PORT_OFFSET = 300
