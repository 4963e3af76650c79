import { type Command, InvalidArgumentError, Option } from 'commander'
import { LIMITS } from '../../machine/commands/limits.js'
import { CliError, EXIT } from '../exit-codes.js'
import { hookTimeoutOption, shellLine } from '../hook-options.js'
import type { HoldFlags } from '../options.js'
import { address, duration, wholeNumber } from '../parsers.js'

export interface ElectFlags extends HoldFlags {
  readonly wait?: number
  readonly priority: number
  readonly lockDelay: number
  readonly forever?: boolean
  readonly http?: string
  readonly check?: string | URL
  readonly checkInterval: number
  readonly checkTimeout: number
  readonly checkFailures: number
  readonly onElected?: string
  readonly onLostOnce?: boolean
  readonly onLostAtStart?: boolean
  /** True if the lock delay is the default, which only gives `--on-lost` time to run. */
  readonly isDelayForDemotion?: boolean
  readonly hookTimeout: number
  readonly resignOnRequest?: boolean
}

const SIDECAR_FLAGS = ['forever', 'http', 'check', 'onElected', 'onLost', 'resignOnRequest'] as const
/** Maps each option to the options of which it needs at least one. */
const NEEDS: Readonly<Record<string, readonly string[]>> = {
  '--check-interval': ['--check'],
  '--check-timeout': ['--check'],
  '--check-failures': ['--check'],
  '--on-lost-at-start': ['--on-lost'],
  '--on-lost-once': ['--on-lost'],
  '--hook-timeout': ['--on-elected', '--on-lost'],
}

export function addSidecarOptions(command: Command): void {
  const timeOption = (flags: string, description: string): Option =>
    new Option(flags, description).argParser(duration(1, LIMITS.waitMsMax)).default(2_000, '2s')
  command
    .addOption(
      new Option('--forever', 'stand again after each term, and through any outage').conflicts('wait'),
    )
    .option('--http <address>', 'serve /leader, /healthz and /metrics at this host:port', address)
    .option('--check <line>', 'stand only while this shell line or HTTP URL succeeds', check)
    .addOption(timeOption('--check-interval <duration>', 'pause between two checks'))
    .addOption(timeOption('--check-timeout <duration>', 'a check that takes longer has failed'))
    .option('--check-failures <n>', 'resign after this many failed checks in a row', wholeNumber(1, 1_000), 3)
    .option('--on-elected <line>', 'shell line to run when a term begins', shellLine)
    .option('--on-lost <line>', 'shell line to run when a term ends, for any reason', shellLine)
    .option('--on-lost-at-start', 'run --on-lost at the start, even without --on-elected')
    .option('--on-lost-once', 'with --forever: do not repeat an --on-lost that has failed')
    .addOption(hookTimeoutOption())
    .option('--resign-on-request', 'resign after "lockkeeper request-release"')
}

/** Throws a `CliError` for an option that would have no effect. */
export function assertEffective(command: Command): void {
  const isGiven = (flag: string): boolean =>
    command.options.some(
      (option) => option.long === flag && command.getOptionValueSource(option.attributeName()) === 'cli',
    )
  for (const [flag, others] of Object.entries(NEEDS))
    if (isGiven(flag) && !others.some(isGiven))
      throw new CliError(EXIT.usage, `${flag} needs ${others.join(' or ')}`)
}

/**
 * If both hooks are given, enables `--on-lost-at-start` and defaults the lock delay to the hook timeout, so
 * that nobody else leads while `--on-lost` runs.
 */
export function withDefaultsForHooks(flags: ElectFlags, command: Command): ElectFlags {
  if (flags.onElected === undefined || flags.onLost === undefined) return flags
  const isDelayForDemotion = command.getOptionValueSource('lockDelay') === 'default'
  const lockDelay = isDelayForDemotion ? flags.hookTimeout : flags.lockDelay
  return { ...flags, onLostAtStart: true, lockDelay, isDelayForDemotion }
}

export function isSidecar(flags: ElectFlags): boolean {
  return SIDECAR_FLAGS.some((flag) => flags[flag] !== undefined)
}

function check(text: string): string | URL {
  if (!/^\s*[a-z]+:\/\//i.test(text)) return shellLine(text)
  if (/^\s*https?:/i.test(text) && URL.canParse(text)) return new URL(text)
  throw new InvalidArgumentError('It must be a shell line, or a URL such as http://127.0.0.1:8080/health.')
}
