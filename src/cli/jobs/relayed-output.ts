/**
 * Only a write shows that a stream is full, closed or stalled, and an `echo` must not prevent a demotion. So `--on-lost` writes to a pipe,
 * which a relay copies to the stream. That is a process of its own, because the hook and its daemons may outlive this one.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync } from 'node:fs'
import type { Writable } from 'node:stream'
import { setTimeout } from 'node:timers/promises'
import { isatty } from 'node:tty'
import { isSameStream, openPipe } from '../printing/streams.js'

/** It drops what it cannot write, and ends when the last writer has closed the pipe. */
const RELAY = 'trap "" HUP INT QUIT TERM; until cat; do read -r dropped || break; done'
/** A relay that outlasts its hook by this time is stalled, or serves a daemon. */
const FLUSH_MS = 500
/** Each repeat of a hook may leave a stalled relay. Beyond this number, the output is dropped. */
const RELAYS_MAX = 16
let relayCount = 0

export type HookStream = number | 'ignore' | Writable

interface OutputRelay {
  readonly input: HookStream
  close?(): Promise<unknown>
}

/** Calls `run` with replacements for stdout and stderr, and gives what it has written a moment to arrive. */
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

/** The hook gets the stream itself if that is a terminal, or if no relay can start. */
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
