/**
 * Prints how many bytes a client adds to the old generation of the heap for one acquire and release. It is a program of its own because the
 * test runner keeps a record of each promise.
 */

import { oldBytesOf } from '../../support/heap-bytes.js'
import { World } from '../../unit/client/peer.js'

const WORKERS = 64
const ROUNDS = 1_500

const world = new World()
const keeper = await world.connect()
let token = 0

/** The node answers all requests, each in a frame of its own, and forgets them. */
async function answered<T>(requests: Promise<T>[]): Promise<T[]> {
  await world.clock.turn()
  for (const request of world.link.frames.splice(0).flatMap((frame) => frame.requests)) {
    if (request.operation?.$case === 'acquire') world.link.grant(request, ++token)
    else world.link.answer(request, { $case: 'release', value: {} })
  }
  return await Promise.all(requests)
}

async function runCycles(): Promise<void> {
  for (let round = 0; round < ROUNDS; round++) {
    const locks = await answered(Array.from({ length: WORKERS }, (_, k) => keeper.lock(`n${k}`)))
    await answered(locks.map((lock) => lock.release()))
  }
}

// Functions are compiled, and the young generation grows to its full size.
await runCycles()
console.log((await oldBytesOf(runCycles)) / (WORKERS * ROUNDS))
