import { isIP } from 'node:net'
import { InvalidArgumentError } from 'commander'
import { durationText } from '../client/time/durations.js'
import { checkData, checkText } from '../machine/commands/fields.js'
import { LIMITS } from '../machine/commands/limits.js'
import type { Refused } from '../machine/commands/refusals.js'
import { addressProblem, plainAddress } from '../platform/input/addresses.js'
import { parseDuration } from '../platform/input/durations.js'
import { InputError } from '../platform/input/input-error.js'
import { expandPath } from '../platform/input/paths.js'
import { parseWholeNumber, unquoted } from '../platform/input/text.js'
import { NUMBERS, parseMember } from '../platform/member-id.js'

/**
 * Parsers for arguments and option values. They throw an `InvalidArgumentError` for values that the cluster
 * would refuse, so that the message refers to the user's input rather than an API field.
 */

export function wholeNumber(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = parseWholeNumber(text)
    if (value !== undefined && value >= min && value <= max) return value
    throw new InvalidArgumentError(`It must be a whole number from ${min} to ${max}.`)
  }
}

export const nodeNumber = wholeNumber(1, NUMBERS - 1)

export function member(text: string): number {
  const id = parseMember(unquoted(text))
  if (id !== undefined) return id
  throw new InvalidArgumentError('Use a node that "lockkeeper members" shows, such as 3 or 3#1.')
}

export function address(text: string): string {
  const plain = plainAddress(text)
  const problem = addressProblem(plain)
  if (problem === undefined) return plain
  throw new InvalidArgumentError(`It ${problem}. It must be host:port, for example 10.0.0.4:7204.`)
}

export function hostName(text: string): string {
  const host = plainAddress(text).replace(/^\[(.*)\]$/, '$1')
  if (isIP(host) !== 0 || /^[\w.-]{1,253}$/.test(host)) return host
  throw new InvalidArgumentError('It must be one host name or IP address, without a port.')
}

/**
 * Expands a path, because no shell expands `--data=~/a` or values from unit files and container manifests.
 */
export function path(text: string): string {
  try {
    return expandPath(text)
  } catch (error) {
    if (!(error instanceof InputError)) throw error
    throw new InvalidArgumentError(`${error.message.replace(/^./, (first) => first.toUpperCase())}.`)
  }
}

/** Returns a parser that yields milliseconds. */
export function duration(minMs: number, maxMs: number): (text: string) => number {
  return (text) => {
    const ms = parseDuration(text)
    if (ms === undefined)
      throw new InvalidArgumentError(
        'Use a number with a unit: 500ms, 5s, 2m, 1h or 7d. Larger units come first: 1m30s.',
      )
    if (ms >= minMs && ms <= maxMs) return ms
    throw new InvalidArgumentError(`It must be from ${durationText(minMs)} to ${durationText(maxMs)}.`)
  }
}

/** Parses a time into ms since 1970. It requires a zone, so that all machines read the time alike. */
export function moment(text: string): number {
  const [, day, time] =
    /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,3})?)?(?:Z|[+-]\d\d:\d\d))$/.exec(text) ?? []
  const ms = Date.parse(`${day}T${time}`)
  if (ms > 0 && new Date(day!).toISOString().startsWith(day!)) return ms
  throw new InvalidArgumentError('Give a date and a time with its zone, such as 2027-03-01T02:00:00Z.')
}

/** Validates the name of a lock, election or group, or a key of `once`. */
export function validName(text: string): string {
  return accepted(text, checkText('It', text, 1, LIMITS.nameBytesMax))
}

export function validLabel(text: string): string {
  return accepted(text, checkText('It', text, 0, LIMITS.labelBytesMax))
}

export function validData(text: string): string {
  return accepted(text, checkData('It', text, LIMITS.dataBytesMax))
}

function accepted(text: string, refused: Refused | undefined): string {
  if (refused === undefined) return text
  throw new InvalidArgumentError(`${refused.message}.`)
}

/** Turns `parse` into a parser that collects the values of a repeatable option. */
export function repeated<T>(
  parse: (text: string) => T,
): (text: string, before?: readonly T[]) => readonly T[] {
  return (text, before = []) => [...before, parse(text)]
}
