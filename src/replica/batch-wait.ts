/** How a node tells the leader that a batch may wait for another entry. */
import type { ProposalBatch } from './ports/proposal-batch.js'

/** The first byte of a msgpack array with up to 15 elements is this plus its length. */
const FIXARRAY = 0x90
const FIXARRAY_LENGTH_MAX = 15
const UINT8 = 0xcc
const UINT8_MAX = 0xff

/**
 * Adds the wait as one more element after the commands. Every release applies only the first `count` elements, so this needs no feature
 * level: a leader that does not know it writes the batch at once. A batch of many commands is worth a write, and does not wait.
 */
export function withWait(batch: ProposalBatch, waitMs: number): ProposalBatch {
  if (waitMs < 1 || batch.count >= FIXARRAY_LENGTH_MAX) return batch
  const commands = new Uint8Array(batch.commands.length + 2)
  commands.set(batch.commands)
  commands[0] = FIXARRAY + batch.count + 1
  commands.set([UINT8, Math.min(UINT8_MAX, Math.floor(waitMs))], batch.commands.length)
  return { ...batch, commands }
}

/** The time within which the leader should commit this batch; 0 if it does not wait. */
export function waitOf({ count, commands }: ProposalBatch): number {
  return count < FIXARRAY_LENGTH_MAX && commands[0] === FIXARRAY + count + 1 ? commands.at(-1)! : 0
}
