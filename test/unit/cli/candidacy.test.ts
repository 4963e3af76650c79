import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Candidacy, type CandidacyEvent, type CandidacyRules } from '../../../src/cli/sidecar/candidacy.js'

const COMMAND = { hasCommand: true }
const CHECK = { checkFailures: 2 }
const ONE_TERM = { isForever: false, repeatsDemotion: false }
const LEADS = 'start: campaign; elected: onElected; ok: 200'
const RUNS = 'start: campaign; elected: onElected; ok: startJob, 200'
const OWES = `${LEADS}; lost: onLost lost, 503; failed: repeatAfter 1000, release 5000, campaign`
const FAILS = 'elected: onElected; ok: startJob, 200; job 1: onLost exited, 503; ok: release 0'

/** Each step of a story has an event, and after the colon its effects and each change of /leader. The lock delay is 5 s. */
const STORIES: Record<string, [story: string, rules?: Partial<CandidacyRules>]> = {
  'stands again after a loss, when its hook has ended': [
    `${LEADS}; lost: onLost lost, 503; ok: release 5000, campaign`,
  ],
  'exits after a loss without --forever': [
    `${LEADS}; lost: onLost lost, 503; ok: release 5000, exit 74`,
    ONE_TERM,
  ],
  'says 503, runs its hook, and only then releases': [
    `${LEADS}; requested: onLost requested, 503; requested; ok: release 0, pause 1000; paused: campaign`,
  ],
  'exits with 0 after a signal': [
    `${LEADS}; SIGTERM: onLost stopped, 503; SIGTERM; ok: release 0, exit 0; paused`,
  ],
  'runs no hook as a standby': ['start: campaign; requested; lost; SIGTERM: withdraw, exit 0'],
  'reports an interrupted wait without --forever': ['start: campaign; SIGINT: withdraw, exit 130', ONE_TERM],
  'exits when its campaign has failed for good': ['start: campaign; gaveUp 77: withdraw, exit 77'],
  'exits during a pause': [
    `${LEADS}; requested: onLost requested, 503; ok: release 0, pause 1000; SIGTERM: exit 0`,
  ],
  'cleans up before it stands, also if that fails': [
    'start: onLost start; failed: repeatAfter 1000, campaign; repeatDue: onLost start; ok; repeatDue',
    { cleansAtStart: true },
  ],
  'finishes cleaning up before it exits': [
    'start: onLost start; SIGTERM; ok: exit 0',
    { cleansAtStart: true },
  ],
  'resigns if --on-elected fails, and starts no command': [
    'start: campaign; elected: onElected; failed: onLost failed; ok: release 0, pause 1000',
    COMMAND,
  ],
  'leaves no default lock delay when --on-lost has succeeded after a loss': [
    'start: campaign; elected: onElected; ok: 200; overdue: onLost overdue, 503; ok: release 0, pause 1000',
    { isDelayForDemotion: true },
  ],
  'applies the lock delay if --on-lost fails, and stands only after it': [
    `${LEADS}; requested: onLost requested, 503; failed: repeatAfter 1000, release 5000, pause 6000`,
  ],
  'repeats a failed --on-lost at growing pauses, until it succeeds': [
    `${OWES}; ${[2, 4, 8, 16, 30, 30].map((s) => `repeatDue: onLost lost; failed: repeatAfter ${s}000`).join('; ')}; repeatDue: onLost lost; ok; SIGTERM: withdraw, exit 0`,
  ],
  'repeats it when the check passes again, also if that happens during a run': [
    'start: onLost start; sick; failed: repeatAfter 1000; healthy: onLost start, campaign; sick; healthy; failed: onLost start; failed: repeatAfter 4000; healthy',
    { ...CHECK, cleansAtStart: true },
  ],
  'repeats it once more at a stop': [
    `${OWES}; repeatDue: onLost lost; SIGTERM: withdraw; failed: onLost lost; SIGTERM; failed: exit 0`,
  ],
  'lets a repeat finish before a new term, and starts no other': [
    `${OWES}; repeatDue: onLost lost; elected; failed: onElected; ok: 200; repeatDue`,
  ],
  'does not repeat it with --on-lost-once': [
    `${LEADS}; lost: onLost lost, 503; failed: release 5000, campaign; repeatDue; SIGTERM: withdraw, exit 0`,
    { repeatsDemotion: false },
  ],
  'ignores a reload while its command does not run, but not the end of its terminal': [
    'start: campaign; SIGHUP; elected: onElected; SIGHUP; failed: onLost failed; SIGHUP; ok: release 0, pause 1000; SIGHUP; hungUp: exit 0',
    COMMAND,
  ],
  'kills --on-elected at a loss, and then runs --on-lost': [
    'start: campaign; elected: onElected; lost: killHook; lost; failed: onLost lost; ok: release 5000, campaign',
  ],
  'lets --on-elected finish before it resigns, and never says 200': [
    'start: campaign; elected: onElected; SIGTERM; ok: onLost stopped; ok: release 0, exit 0',
    COMMAND,
  ],
  'runs --on-lost once if it is lost while it resigns': [
    `${LEADS}; requested: onLost requested, 503; lost; ok: release 5000, campaign`,
  ],
  'stands only while it is healthy': [
    'start; sick; healthy: campaign; sick; healthy; sick; sick: withdraw; healthy: campaign',
    CHECK,
  ],
  'resigns after failed checks, and waits for a good one': [
    'start; healthy: campaign; elected: onElected; ok: 200; sick; sick: onLost unhealthy, 503; ok: release 0, pause 1000; paused; healthy: campaign',
    CHECK,
  ],
  'exits after failed checks without --forever': [
    'start; healthy: campaign; elected: onElected; ok: 200; sick; sick: onLost unhealthy, 503; ok: release 0, exit 74',
    { ...CHECK, ...ONE_TERM },
  ],
  'stops its command before --on-lost when it resigns': [
    `${RUNS}; requested: dismissJob, 503; job 143: onLost requested; ok: release 0, pause 1000`,
    COMMAND,
  ],
  'does not wait for its command to run --on-lost after a loss': [
    `${RUNS}; requested: dismissJob, 503; lost: onLost lost; ok; job 74: release 5000, campaign`,
    COMMAND,
  ],
  'pauses after the maximum hold': [
    `${RUNS}; overdue: onLost overdue, 503; job 74; ok: release 5000, pause 6000`,
    COMMAND,
  ],
  'restarts a failing command with growing pauses, until it has run for a minute': [
    `start: campaign; ${[1, 2, 4, 8, 16, 30, 30].map((s) => `${FAILS}, pause ${s}000; paused: campaign`).join('; ')}; ${FAILS.replace('job', 'minute; job')}, pause 1000`,
    COMMAND,
  ],
  'returns the exit code of its command without --forever': [
    `${RUNS}; job 3: onLost exited, 503; ok: release 0, exit 3`,
    { ...COMMAND, ...ONE_TERM },
  ],
  'passes signals on, and leads through a reload': [
    `${RUNS}; SIGHUP: signalJob SIGHUP; SIGTERM: signalJob SIGTERM, 503; SIGTERM: signalJob SIGTERM; job 143: onLost stopped; ok: release 0, exit 0`,
    COMMAND,
  ],
  'does not turn one signal into a second request for a dismissed command': [
    `${RUNS}; requested: dismissJob, 503; SIGTERM; job 0: onLost requested; ok: release 0, exit 0`,
    COMMAND,
  ],
  'exits if Ctrl-C has ended its command': [
    `${RUNS}; job 130 signalled: onLost stopped, 503; ok: release 0, exit 0`,
    COMMAND,
  ],
}

function eventOf(text: string): CandidacyEvent {
  const [word = '', code, signalled] = text.split(' ')
  if (word === 'ok' || word === 'failed') return { type: 'hookEnded', isOk: word === 'ok' }
  if (word === 'healthy' || word === 'sick') return { type: 'checked', isOk: word === 'healthy' }
  if (word === 'job') return { type: 'jobEnded', code: Number(code), wasSignalled: signalled !== undefined }
  return (
    word.startsWith('SIG') ? { type: 'signal', signal: word } : { type: word, code: Number(code) }
  ) as CandidacyEvent
}

function play(story: string, rules: Partial<CandidacyRules> = {}): string {
  const defaults = { isForever: true, hasCommand: false, checkFailures: undefined, cleansAtStart: false }
  const candidacy = new Candidacy({ ...defaults, repeatsDemotion: true, lockDelayMs: 5_000, ...rules })
  let nowMs = 0
  const steps = story.split('; ').map((step) => {
    const [event = ''] = step.split(':')
    if (event === 'minute') nowMs += 60_000
    const wasLeading = candidacy.isLeading
    const effects = event === 'minute' ? [] : candidacy.handle(eventOf(event), nowMs)
    const texts = effects.map((effect) => Object.values(effect).join(' '))
    if (candidacy.isLeading !== wasLeading) texts.push(wasLeading ? '503' : '200')
    return texts.length === 0 ? event : `${event}: ${texts.join(', ')}`
  })
  return steps.join('; ')
}

describe('a sidecar', () => {
  for (const [title, [story, rules]] of Object.entries(STORIES))
    it(title, () => assert.equal(play(story, rules), story))
})
