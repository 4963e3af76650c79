/**
 * `--on-lost` writes to a pipe, which a relay copies to the real stream, so that a full, closed or stalled
 * stream cannot make the hook fail. The relay is a separate process, because the hook and its daemons may
 * outlive this process.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync } from 'node:fs'
import type { Writable } from 'node:stream'
import { setTimeout } from 'node:timers/promises'
import { isatty } from 'node:tty'
import { isSameStream, openPipe } from '../printing/streams.js'

/** The relay's script. It drops what it cannot write, and ends when all writers have closed the pipe. */
const RELAY = 'trap "" HUP INT QUIT TERM; until cat; do read -r dropped || break; done'
/**
 * How long to wait for a relay after its hook ends. A slower relay is stalled, or a daemon keeps its pipe
 * open.
 */
const FLUSH_MS = 500
/**
 * While this many relays run, further output is dropped. Otherwise stalled relays would pile up as a hook is
 * retried.
 */
const RELAYS_MAX = 16
let relayCount = 0

export type HookStream = number | 'ignore' | Writable

interface OutputRelay {
  readonly input: HookStream
  close?(): Promise<unknown>
}

/** Calls `run` with relayed stdout and stderr, and then waits briefly for the output to be copied. */
export async function withRelayedOutput<T>(
  [stdout, stderr]: readonly HookStream[],
  run: (output: readonly HookStream[]) => Promise<T>,
): Promise<T> {
  const isShared = typeof stdout === 'number' && typeof stderr === 'number' && isSameStream(stdout, stderr)
  const streams = isShared ? [stdout] : [stdout!, stderr!]
  const relays = await Promise.all(streams.map(relayTo))
  try {
    return await run([relays[0]!.input, relays.at(-1)!.input])
  } finally {
    await Promise.all(relays.map((relay) => relay.close?.()))
  }
}

/**
 * Starts a relay to `stream`, or drops the output at `RELAYS_MAX`. Uses the stream directly if it is a
 * terminal, or the relay fails to start.
 */
async function relayTo(stream: HookStream): Promise<OutputRelay> {
  if (typeof stream !== 'number' || isatty(stream)) return { input: stream }
  if (relayCount >= RELAYS_MAX) return { input: 'ignore' }
  const pipe = await openPipe()
  try {
    const relay = spawn('/bin/sh', ['-c', RELAY], {
      cwd: '/',
      detached: true,
      stdio: [pipe?.reader ?? 'pipe', stream, 'ignore'],
      env: { PATH: `/usr/bin:/bin:${process.env.PATH}` },
    })
    await once(relay, 'spawn')
    relay.unref()
    relayCount++
    const ended = once(relay, 'exit').then(() => relayCount--)
    const close = (): Promise<unknown> => {
      if (pipe === undefined) relay.stdin!.destroy()
      else closeSync(pipe.writer)
      return Promise.race([ended, setTimeout(FLUSH_MS)])
    }
    return { input: pipe?.writer ?? relay.stdin!, close }
  } catch {
    if (pipe !== undefined) closeSync(pipe.writer)
    return { input: stream }
  } finally {
    if (pipe !== undefined) closeSync(pipe.reader)
  }
}
