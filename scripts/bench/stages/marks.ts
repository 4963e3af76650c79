import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** The stages of an acquire, in order. Each is named after the moment at which it ends. */
export const STAGES = [
  'called',
  'encoded by the client',
  'received by the leader',
  'decoded',
  'in a proposal batch',
  'in a log entry',
  'received by a follower',
  'follower begins to write',
  'follower has synced',
  'leader has the acknowledgement',
  'committed',
  'applied',
  'reply encoded',
  'received by the client',
  'promise resolved',
] as const

/** The leader's write runs next to the stages of the followers. The others are the ends of the cycle. */
export type Stage = (typeof STAGES)[number] | 'leader has synced' | 'connects' | 'released'

/** A traced acquire has a name of its own, by which it is recognized in frames and log entries. */
export type StageMark = readonly [name: string, stage: Stage, atUs: number]

const PREFIX = 'traced/'
const DIGITS = 7

export const MARKS_SUFFIX = '.marks.json'

export const marks: StageMark[] = []

/** Writes them to a file in the directory `BENCH_MARKS`. */
export function saveMarksAtExit(): void {
  const file = join(process.env.BENCH_MARKS!, process.pid + MARKS_SUFFIX)
  process.on('exit', () => writeFileSync(file, JSON.stringify(marks)))
}

export function tracedName(count: number): string {
  return PREFIX + String(count).padStart(DIGITS, '0')
}

export function isTraced(name: string): boolean {
  return name.startsWith(PREFIX)
}

/** Only one traced acquire is in progress at a time. */
export function tracedIn({ buffer, byteOffset, length }: Uint8Array): string | undefined {
  const bytes = Buffer.from(buffer, byteOffset, length)
  const at = bytes.indexOf(PREFIX)
  return at < 0 ? undefined : bytes.toString('latin1', at, at + PREFIX.length + DIGITS)
}

/** By the monotonic clock of the machine, which all processes share. */
export function nowUs(): number {
  return Number(process.hrtime.bigint() / 1_000n)
}

export function mark(name: string | undefined, stage: Stage): void {
  if (name !== undefined) marks.push([name, stage, nowUs()])
}

type Method = (...args: never[]) => unknown

/** Calls `before` whenever the method is called. If that returns a function, it gets the result of the method. */
export function observe<Key extends string, Target extends Record<Key, Method>>(
  target: Target,
  key: Key,
  before: (
    this: Target,
    ...args: Parameters<Target[Key]>
  ) => ((result: ReturnType<Target[Key]>) => void) | undefined,
): void {
  const method = target[key]
  target[key] = function (this: Target, ...args: Parameters<Target[Key]>) {
    const after = before.apply(this, args)
    const result = method.apply(this, args) as ReturnType<Target[Key]>
    after?.(result)
    return result
  } as Target[Key]
}
