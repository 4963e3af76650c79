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

/** The subset of a logger that also works in the gateway, which forwards its lines to the core. */
export type LineLogger = Readonly<Record<'info' | 'warn' | 'error', (fields: object, text: string) => void>>

const { warn: WARN = 0, error: ERROR = 0 } = pino.levels.values
const tails = new WeakMap<Logger, LogTail>()

/**
 * Creates a logger that writes JSON lines, each including `context`. Warnings and errors with a `reason` or
 * an `err` field are limited to one per minute for each message, `peer` and `kind`. `kind` defaults to the
 * reason.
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

/** Returns the newest lines of a logger from `createLogger`, including its children's. */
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
