import { createHash, randomBytes } from 'node:crypto'
import { closeSync, openSync, readSync } from 'node:fs'

const BYTES = 16

/** What is left of the last digest. It is dropped before the event loop goes on, so an image of an idle process has none. */
let unused: number[] = []

/**
 * Uniform in [0, 1), and different in two processes that were restored from one memory image. The generator of the runtime is a part
 * of that image, and the kernel's is seeded again at a restore. Where the kernel's can't be read, the clocks tell the copies apart.
 */
export function freshRandom(): number {
  if (unused.length === 0) {
    unused = draw()
    process.nextTick(() => {
      unused = []
    })
  }
  return unused.pop()!
}

function draw(): number[] {
  const digest = createHash('sha512')
    .update(fromKernel())
    .update(randomBytes(BYTES))
    .update(`${process.hrtime.bigint()} ${Date.now()} ${process.pid}`)
    .digest()
  return Array.from({ length: 8 }, (_, k) => Number(digest.readBigUInt64BE(8 * k) >> 11n) / 2 ** 53)
}

/** Returns zeros on Windows, in a sandbox, or if no descriptor is free. */
function fromKernel(): Uint8Array {
  const bytes = new Uint8Array(BYTES)
  // Deno would ask its user for the permission, and on Windows the path could name an ordinary file.
  if ('deno' in process.versions || process.platform === 'win32') return bytes
  try {
    const device = openSync('/dev/urandom', 'r')
    try {
      readSync(device, bytes)
    } finally {
      closeSync(device)
    }
  } catch {
    // The other sources remain.
  }
  return bytes
}
