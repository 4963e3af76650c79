/** The driver for the command line, which starts a process for each cycle. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { mainOf } from '../../command-start.js'
import { THIS_CHECKOUT } from '../../other-build.js'
import type { CycleKind } from '../workloads.js'
import { ADDRESSES, drive, newKey } from './drive.js'

const COMMANDS: Partial<Record<CycleKind, (name: string) => string[]>> = {
  own: (name) => ['lock', name, '--', 'true'],
  semaphore: (name) => ['lock', name, '--of', '4', '--', 'true'],
  election: (name) => ['elect', name, 'value', '--', 'true'],
  once: (name) => ['once', newKey(name), '--keep', '1s', '--', 'true'],
  read: (name) => ['show', name],
  list: (prefix) => ['locks', prefix],
}
const env = { PATH: process.env.PATH, LOCKKEEPER_ADDRESSES: ADDRESSES }

await drive({
  connect: async () => undefined,
  async acquire(_, name, __, { cycle }) {
    await promisify(execFile)(process.execPath, [mainOf(THIS_CHECKOUT), ...COMMANDS[cycle]!(name)], { env })
    return undefined
  },
  close: async () => undefined,
})
