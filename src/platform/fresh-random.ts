import { createHash, randomBytes } from 'node:crypto'
import { closeSync, openSync, readSync } from 'node:fs'

const BYTES = 16

/**
 * The unused numbers from the last `draw`. They are dropped on the next tick, so that processes restored from
 * one memory image do not share them.
 */
let unused: number[] = []

/**
 * Returns a uniform number in [0, 1) that differs between processes restored from the same memory image. The
 * runtime's generator is part of that image, so the kernel's generator and the clocks are mixed in.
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

/** Reads /dev/urandom. Returns zeros if that is unavailable. */
function fromKernel(): Uint8Array {
  const bytes = new Uint8Array(BYTES)
  // Skip the device on Deno, which would prompt for permission, and on Windows, where the path could be an
  // ordinary file.
  if ('deno' in process.versions || process.platform === 'win32') return bytes
  try {
    const device = openSync('/dev/urandom', 'r')
    try {
      readSync(device, bytes)
    } finally {
      closeSync(device)
    }
  } catch {
    // `draw` has other sources of entropy.
  }
  return bytes
}
