import { isIP, isIPv6, type Socket } from 'node:net'
import { checkServerIdentity, connect as connectTls } from 'node:tls'
import { connectToFirst } from '../../platform/dns/first-reachable.js'
import { hostOf, serverNameOf } from '../../platform/dns/names.js'
import { NATIVE_ALPN, PREFACE } from '../../protocol/frames.js'
import type { UnreachableError } from '../errors.js'
import { NativeTransport } from './native-transport.js'
import { CLOSED_AT_ONCE, wrongPortProblem } from './problems.js'
import type { CallTransport, Destination } from './transport.js'

/**
 * Connects, and detects the server's protocol. No request is sent until then, so falling back to gRPC never
 * repeats one.
 *
 * If this rejects, pass the error's message to `explained`. Do not abort `signal` after this has resolved.
 */
export async function openTransport(
  destination: Destination,
  signal: AbortSignal,
  onBroken: (problem: UnreachableError) => void,
): Promise<CallTransport> {
  const { address, credentials, isGrpcForced } = destination
  if (isGrpcForced && isIP(hostOf(address)) !== 0) return await overGrpc(destination, address)
  let socket = await connectToFirst(address, signal)
  const { remoteAddress = '', remotePort } = socket
  try {
    signal.throwIfAborted()
    signal.addEventListener('abort', () => socket.destroy())
    if (remoteAddress === '') throw new Error(CLOSED_AT_ONCE)
    let alpn: string | false | null = isGrpcForced && 'h2'
    if (credentials !== undefined && !isGrpcForced) {
      const secure = connectTls({
        socket,
        secureContext: credentials.context,
        servername: serverNameOf(address),
        ALPNProtocols: [NATIVE_ALPN, 'h2'],
        // Set explicitly, because NODE_TLS_REJECT_UNAUTHORIZED can change the default.
        rejectUnauthorized: true,
        checkServerIdentity: (_, certificate) => checkServerIdentity(hostOf(address), certificate),
      })
      socket = secure
      await next(secure, 'secureConnect')
      alpn = secure.alpnProtocol
    }
    if (alpn !== 'h2' && (await speaksNative(socket, alpn === NATIVE_ALPN)))
      return new NativeTransport(socket, destination, onBroken)
  } catch (error) {
    socket.destroy()
    throw error
  }
  socket.destroy()
  signal.throwIfAborted()
  return await overGrpc(
    destination,
    `${isIPv6(remoteAddress) ? `[${remoteAddress}]` : remoteAddress}:${remotePort}`,
  )
}

async function overGrpc(destination: Destination, endpoint: string): Promise<CallTransport> {
  const { GrpcTransport } = await import('./grpc-transport.js')
  return new GrpcTransport(destination, endpoint)
}

/**
 * Exchanges the protocol prefaces. A server that closes without a reply is taken for a gRPC proxy, unless it
 * has chosen the native protocol by ALPN.
 */
async function speaksNative(socket: Socket, hasChosenIt: boolean): Promise<boolean> {
  socket.write(PREFACE)
  for (let received = ''; ;) {
    try {
      received += ((await next(socket.resume(), 'data')) as Buffer).toString('latin1')
    } catch (error) {
      if (hasChosenIt) throw error
      return false
    }
    if (received.startsWith(PREFACE)) {
      socket.unshift(Buffer.from(received.slice(PREFACE.length), 'latin1'))
      return true
    }
    if (PREFACE.startsWith(received)) continue
    const problem = wrongPortProblem(received)
    if (problem !== undefined) throw new Error(problem)
    return false
  }
}

/**
 * Resolves with the argument of the event, and pauses the socket. Rejects if the socket fails or closes
 * first.
 */
function next(socket: Socket, event: 'secureConnect' | 'data'): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const onClose = (): void => reject(new Error(CLOSED_AT_ONCE))
    if (socket.destroyed) onClose()
    // The error listener is never removed, because an unhandled 'error' event would end the process.
    socket.on('error', reject).once('close', onClose)
    socket.once(event, (value) => {
      socket.pause().off('close', onClose)
      resolve(value)
    })
  })
}
