import assert from 'node:assert/strict'
import type { NodeProcess } from '../../../src/cli/local-cluster/node-process.js'
import { eventually } from './eventually.js'

const SOON_MS = 20_000

/**
 * Waits until one of the nodes has logged this, from this byte on. A running node writes its log in the background, so the
 * effect of an event can be seen before its line.
 */
export async function assertLogged(
  nodes: NodeProcess | readonly NodeProcess[],
  line: RegExp,
  from = 0,
): Promise<void> {
  const output = () =>
    [nodes]
      .flat()
      .map((node) => node.output(from))
      .join('')
  await eventually('it is logged', SOON_MS, () => line.test(output()) || undefined).catch(() =>
    assert.match(output(), line),
  )
}
