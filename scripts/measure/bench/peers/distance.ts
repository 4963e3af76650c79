import { join } from 'node:path'
import { freeAddresses } from '../../../../src/cli/local-cluster/free-ports.js'
import { driverSource, ServerProcesses } from './server-processes.js'
import type { Deployment, LockService } from './system.js'

const NODES = 3

/** Starts the service with a relay in front of the peer port of each node, which adds this much to a round trip. */
export async function startAtDistance(service: LockService, roundTripMs: number): Promise<Deployment> {
  const relays = new ServerProcesses()
  const program = join(relays.directory, 'relay')
  relays.prepare('go', ['build', '-o', program, driverSource('../relay.go')])
  const free = await freeAddresses(NODES)
  const byTarget = new Map<string, string>()
  const started: Promise<void>[] = []
  try {
    const deployment = await service.start((target) => {
      if (!byTarget.has(target)) {
        const address = free.pop()!
        byTarget.set(target, address)
        started.push(relays.start(address, program, [address, target, String((roundTripMs * 1_000) / 2)]))
      }
      return byTarget.get(target)!
    })
    await Promise.all(started)
    return {
      ...deployment,
      async [Symbol.asyncDispose]() {
        await deployment[Symbol.asyncDispose]()
        await relays.stop()
      },
    }
  } catch (error) {
    await relays.stop()
    throw error
  }
}
