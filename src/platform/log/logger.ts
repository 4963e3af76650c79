import {
  type Bindings,
  type DestinationStream,
  type Logger,
  type LoggerOptions,
  pino,
  stdTimeFunctions,
} from 'pino'
import type { LogLevel } from '../debugging.js'
import { nodeStderr } from './log-output.js'
import { LogTail } from './log-tail.js'
import { RepeatedWarnings } from './repeated-warnings.js'

export type { Logger } from 'pino'
export type { LogLevel }

/** What code needs of a logger if it also runs in the gateway, whose lines the core writes. */
export type LineLogger = Readonly<Record<'info' | 'warn' | 'error', (fields: object, text: string) => void>>

const { warn: WARN = 0, error: ERROR = 0 } = pino.levels.values
const tails = new WeakMap<Logger, LogTail>()

/**
 * Writes JSON lines to stderr, as `LogOutput` does. Each line includes `context`.
 * Warnings and errors that have a `reason` or an `err` are limited to one a minute for each reason and peer, or for
 * each `kind` if they have one.
 */
export function createLogger(
  level: LogLevel,
  context: Record<string, string | number>,
  destination: DestinationStream = nodeStderr,
  nowMs: () => number = () => performance.now(),
): Logger {
  const formatters = { level: (label: string) => ({ level: label }) }
  const tail = new LogTail()
  const streamWrite = (line: string): string => {
    tail.add(line)
    return line
  }
  const hooks = { logMethod: limitRepeats(new RepeatedWarnings(nowMs)), streamWrite }
  const logger = pino(
    { level, base: context, timestamp: stdTimeFunctions.isoTime, formatters, hooks },
    destination,
  )
  tails.set(logger, tail)
  return logger
}

/** The newest lines of a logger that `createLogger` has made, and of its children. */
export function tailOf(logger: Logger): string {
  return tails.get(logger)?.text ?? ''
}

function limitRepeats(
  warnings: RepeatedWarnings,
): NonNullable<NonNullable<LoggerOptions['hooks']>['logMethod']> {
  return function (this: Logger, line, write, level): void {
    const [fields, ...rest] = line as [Bindings, ...string[]]
    const reason = fields?.reason ?? fields?.err?.message
    if (reason === undefined || (level !== WARN && level !== ERROR)) return write.apply(this, line)
    const repeated = warnings.next(
      JSON.stringify([this.bindings().peer, fields.peer, fields.kind ?? reason, ...rest]),
    )
    if (repeated === undefined) return
    write.apply(this, [repeated === 0 ? fields : { ...fields, repeated }, ...rest] as typeof line)
  }
}
