import { InvalidArgumentError, Option } from 'commander'

const COUNT_MAX = 2_000_000

/** An option whose value is a whole number of at least 1. */
export function countOption(flags: string, description: string, byDefault?: number): Option {
  return new Option(flags, description).default(byDefault).argParser(parseCount)
}

export function parseCount(text: string): number {
  const value = Number(text)
  if (!Number.isInteger(value) || value < 1 || value > COUNT_MAX) {
    throw new InvalidArgumentError(`It must be a whole number from 1 to ${COUNT_MAX}.`)
  }
  return value
}
