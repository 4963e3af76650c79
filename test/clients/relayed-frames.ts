/** What a relay of the native protocol needs to change its frames. */

import type { Socket } from 'node:net'

const PREFACE_BYTES = 16
export const HEADER_BYTES = 9
export const [OPEN, MESSAGE, END] = [1, 2, 3]

export function withPayload(frame: Buffer, payload: Uint8Array): Buffer {
  const changed = Buffer.concat([frame.subarray(0, HEADER_BYTES), payload])
  changed.writeUInt32BE(payload.length)
  return changed
}

/** The preface counts as a frame. */
export function forEachFrame(from: Socket, to: Socket, handle: (frame: Buffer) => void): void {
  let rest = Buffer.alloc(0)
  let isFirst = true
  from.on('error', () => undefined).on('close', () => to.destroy())
  from.on('data', (data: Buffer) => {
    rest = Buffer.concat([rest, data])
    while (rest.length >= HEADER_BYTES) {
      const size = isFirst ? PREFACE_BYTES : HEADER_BYTES + rest.readUInt32BE()
      if (rest.length < size) return
      handle(rest.subarray(0, size))
      rest = rest.subarray(size)
      isFirst = false
    }
  })
}
