import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants, fstatSync, openSync, write } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { promisify } from 'node:util'

const RETRY_MS = 2

/**
 * Writes from another thread. `process.stdout` and `process.stderr` can block on a slow reader, which would
 * stop the lock's renewals.
 */
export async function writeInBackground(fd: number, bytes: Buffer): Promise<void> {
  for (let done = 0; done < bytes.length;) {
    try {
      done += (await promisify(write)(fd, bytes.subarray(done))).bytesWritten
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error
      await setTimeout(RETRY_MS)
    }
  }
}

/** Returns true if both descriptors write to one place, as after 2>&1. */
export function isSameStream(fd: number, otherFd: number): boolean {
  const [one, other] = [fstatSync(fd), fstatSync(otherFd)]
  return one.ino !== 0 && one.ino === other.ino && one.dev === other.dev
}

export interface PipeEnds {
  readonly reader: number
  readonly writer: number
}

/** Opens a real pipe. Resolves with undefined if that is impossible; callers then use `spawn`'s 'pipe'. */
export async function openPipe(): Promise<PipeEnds | undefined> {
  return process.platform === 'linux' ? await openPipeOfShell().catch(() => undefined) : undefined
}

/**
 * Has a shell create a real pipe, and opens its ends. Node.js's "pipes" are sockets, which Linux can't open
 * as /dev/stdout.
 */
async function openPipeOfShell(): Promise<PipeEnds> {
  const script =
    'exec 3<&0; : | { read -r pid rest </proc/self/stat && echo "$pid" && read -r end <&3; } 4<&0'
  const shell = spawn('/bin/sh', ['-c', script], { stdio: ['pipe', 'pipe', 'ignore'], env: {} })
  try {
    const [pid] = await Promise.race([once(shell.stdout, 'data'), once(shell, 'close').then(() => [])])
    const path = `/proc/${Number(pid)}/fd/4`
    const reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
    return { reader, writer: openSync(path, constants.O_WRONLY) }
  } finally {
    shell.stdin.destroy()
  }
}
