import { FrameSocket } from '../../../../src/cluster/transport/frame-socket.js'
import { PeerIdentity } from '../../../../src/cluster/transport/index.js'
import { systemClock } from '../../../../src/platform/clock.js'

/** Connects to the peer port of node 1, or without TLS of any node, and sends any frames. `ended` has the reason. */
export function rawPeer(
  address: string,
  frames: readonly Buffer[],
  identity = new PeerIdentity(undefined, ''),
) {
  let onFrame!: (frame: Buffer) => void
  let onEnd!: (reason: string) => void
  const welcomed = new Promise<Buffer>((resolve) => {
    onFrame = resolve
  })
  const ended = new Promise<string>((resolve) => {
    onEnd = resolve
  })
  const socket = new FrameSocket(identity.connect(address, 1), systemClock, { onFrame, onEnd })
  for (const frame of frames) socket.send(frame)
  return { socket, welcomed, ended }
}
