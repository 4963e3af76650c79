/**
 * The port for Redis lock libraries: see docs/use/redis.md. A command passes from `pipeline.ts` to
 * `redis-connection.ts`, which turns it into an operation on keys. `keys/key-access.ts` evaluates the
 * operation, and commits it with one swap.
 */

import { systemClock } from '../../platform/clock.js'
import type { AcceptedConnection } from '../../platform/net/accepted-connection.js'
import { Listener } from '../../platform/net/listener.js'
import { ClientConnection } from '../admission/client-connection.js'
import { MEMORY_IS_FULL } from '../admission/connection-memory.js'
import { clientLimits, type GatewayParts } from '../gateway-parts.js'
import type { ServingHealth } from '../node-health.js'
import { redisCallsOf } from './core-calls.js'
import { ScanCursors } from './keys/key-listing.js'
import { REDIS_LIMITS } from './limits.js'
import { NodeMonitor } from './node-monitor.js'
import { RedisConnection } from './redis-connection.js'
import { ScriptCache } from './script-cache.js'

/** A refused client reads this as the reply to its first command. */
const REFUSAL = Buffer.from(`-TRYAGAIN max number of clients reached: ${MEMORY_IS_FULL}\r\n`)

/** @param own the address at which clients reach this port */
export function redisListener(parts: GatewayParts, own: string, health: ServingHealth): Listener {
  const { config, relay, credentials: files, memory, logger } = parts
  const others = config.nodes.flatMap(({ id, redis }) => (id === config.id ? [] : (redis ?? [])))
  const monitor = new NodeMonitor(others, files)
  const shared = {
    health,
    deadlines: relay.deadlines,
    monitor,
    scripts: new ScriptCache(),
    cursors: new ScanCursors(),
    addresses: { own, others },
    logger,
  }

  function onConnection(accepted: AcceptedConnection): void {
    if (!memory.admits(accepted, 'redis', REFUSAL)) return
    // No `onPaused` is needed, because the pipeline already bounds the calls and their bytes.
    const client = new ClientConnection(relay, accepted, {
      flow: { id: accepted.key, protocol: 'redis' },
      callsMax: REDIS_LIMITS.pipelinedMax + REDIS_LIMITS.channelsMax,
    })
    const connection = new RedisConnection(accepted.socket, {
      ...shared,
      id: client.number,
      peer: accepted.key,
      buffers: accepted,
      calls: redisCallsOf(client),
    })
    accepted.onDrain = () => connection.drain()
    accepted.socket.once('close', () => client.close())
  }

  // Disable idle timeouts: Redis has none, and its clients rely on that while they hold a lock. A full port
  // still closes idle connections.
  const never = Number.POSITIVE_INFINITY
  return new Listener({
    listensFor: 'Redis clients',
    limits: {
      ...clientLimits(parts),
      silentMsMax: never,
      idleMsMax: never,
    },
    tls: files && { files, isCertificateOptional: true, admitsHandshake: memory.admitsHandshake },
    clock: systemClock,
    logger,
    onConnection,
  })
}
