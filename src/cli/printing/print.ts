import { printable, printableJson } from './table.js'

type PrintTargets = Readonly<Record<'stdout' | 'stderr', { write(text: string): unknown }>>
let targets: PrintTargets = process

export function redirectPrinting(to: PrintTargets): void {
  targets = to
}

export function print(line: string): void {
  targets.stdout.write(`${line}\n`)
}

/** Prints a line that may contain untrusted text, such as names. */
export function printEscaped(line: string): void {
  print(printable(line))
}

/** Prints a value as one line of JSON, with terminal control characters escaped. */
export function printJson(value: unknown): void {
  print(printableJson(JSON.stringify(value)))
}

export function printError(message: string): void {
  targets.stderr.write(errorText(message))
}

export function errorText(message: string): string {
  const lines = message.split('\n').map(printable)
  const period = lines.length > 1 || message.endsWith('.') ? '' : '.'
  return `lockkeeper: ${lines.join('\n')}${period}\n`
}
