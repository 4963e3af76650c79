import { printable, printableJson } from './table.js'

type PrintTargets = Readonly<Record<'stdout' | 'stderr', { write(text: string): unknown }>>
let targets: PrintTargets = process

export function redirectPrinting(to: PrintTargets): void {
  targets = to
}

/** Writes a line to stdout. */
export function print(line: string): void {
  targets.stdout.write(`${line}\n`)
}

/** Writes a line for people to stdout, which may contain names or other text of clients. */
export function printEscaped(line: string): void {
  print(printable(line))
}

/** Writes a value as one line of JSON, in which no character can act on a terminal. */
export function printJson(value: unknown): void {
  print(printableJson(JSON.stringify(value)))
}

/** Writes a message for the user to stderr. It may have several lines. */
export function printError(message: string): void {
  targets.stderr.write(errorText(message))
}

export function errorText(message: string): string {
  const lines = message.split('\n').map(printable)
  const period = lines.length > 1 || message.endsWith('.') ? '' : '.'
  return `lockkeeper: ${lines.join('\n')}${period}\n`
}
