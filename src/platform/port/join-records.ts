import type { TLSSocket } from 'node:tls'

/**
 * Makes the records that TLS decrypts after its reader has asked it to stop arrive as one piece. TLS always finishes what it has read,
 * and one read of TCP can hold 180 records with one byte each. As a buffer of its own, each would take 640 bytes while it waits.
 * To be called when the reader is set up, because that may replace `push` too.
 */
export function joinRecords(socket: TLSSocket): void {
  const push = socket.push.bind(socket)
  let surplus: Buffer[] | undefined
  const pushSurplus = (): void => {
    const records = surplus ?? []
    surplus = undefined
    if (records.length > 0) push(records.length === 1 ? records[0] : Buffer.concat(records))
  }
  socket.push = (record: Buffer | null) => {
    if (record === null) {
      pushSurplus()
      return push(null)
    }
    if (surplus !== undefined) surplus.push(record)
    else if (!push(record)) {
      surplus = []
      queueMicrotask(pushSurplus)
    }
    return surplus === undefined
  }
}
