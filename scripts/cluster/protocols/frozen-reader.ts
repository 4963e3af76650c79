import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { hostOf, portOf } from '../../../src/platform/dns/names.js'

/** A proxy that stops reading from its target, as a client does whose process is stopped. Stock clients always read. */
export interface FrozenReader {
  readonly address: string
  freeze(): void
  /** The number of its connections on which a response waits, or that the target has closed. */
  unread(): number
  close(): void
}

export async function frozenReader(target: string): Promise<FrozenReader> {
  const toTarget: Socket[] = []
  let isFrozen = false
  const server = createServer((client) => {
    const node = connect(portOf(target), hostOf(target))
    toTarget.push(node)
    node.on('error', () => undefined).on('close', () => client.destroy())
    client.on('error', () => undefined).on('close', () => node.destroy())
    client.pipe(node)
    if (!isFrozen) node.pipe(client)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    freeze: () => {
      isFrozen = true
      for (const node of toTarget) node.unpipe().pause()
    },
    unread: () => toTarget.filter((node) => node.readableLength > 0 || node.destroyed).length,
    close: () => {
      server.close()
      for (const node of toTarget) node.destroy()
    },
  }
}
