import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { advance } from '../../../src/cli/jobs/lifecycle.js'
import { initialJobState, type JobEvent, type JobPlan, type JobProcess } from '../../../src/cli/jobs/state.js'

const PROCESSES = {
  main: { pid: 10, parent: 1, group: 10 },
  worker: { pid: 11, parent: 10, group: 10 },
  background: { pid: 12, parent: 10, group: 10, ignored: ['SIGINT'] },
  task: { pid: 20, parent: 11, group: 20 },
  daemon: { pid: 30, parent: 10, group: 30, hasLeftSession: true },
  child: { pid: 31, parent: 30, group: 30, hasLeftSession: true },
  nested: { pid: 40, parent: 1, group: 40, isNested: true, hasLeftSession: true },
  shell: { pid: 60, parent: 10, group: 10, ignored: ['SIGTSTP'] },
  editor: { pid: 61, parent: 60, group: 61 },
  foreign: { pid: 50, parent: 10, group: 50 },
}

/** Each story has the processes next to `main`, what happens at which second, and what follows. The lock lasts for 60 s. */
const STORIES: Record<
  string,
  [processes: string, events: string, expected: string, plan?: Partial<JobPlan>]
> = {
  'leaves a daemon after a normal end': ['daemon', '1 exit 1', '1 exited'],
  'leaves a task in silence after a normal end': ['task', '1 exit 0', '1 exited'],
  'ends the task of a killed step, and names a daemon': [
    'task daemon',
    '1 exit 137',
    '3 SIGTERM task, 5 SIGKILL task, 6 stepKilled spared daemon',
  ],
  'lets a killed step flush its output': ['worker', '1 exit 143, 2 ends worker', '2 stepKilled'],
  'waits for a second lock within a killed step': ['nested', '1 exit 137', '5 SIGKILL nested, 6 stepKilled'],
  'leaves the task of a killed step with --leave-running': [
    'task',
    '1 exit 137',
    '1 exited',
    { leavesRunning: true },
  ],
  'names what the first request has missed, and reaches it with the second': [
    'task nested',
    '1 signal SIGTERM, 9 signal SIGTERM, 10 ends task, 10 ends nested, 10 exit 143',
    '1 SIGTERM group, 9 SIGTERM group, 9 SIGTERM task, 10 stopped missed task',
  ],
  'takes two signals in quick succession for one request': [
    'task',
    '1 signal SIGINT, 1 signal SIGTERM, 2 ends task, 2 exit 143',
    '1 SIGINT group, 1 SIGTERM group, 2 stopped',
  ],
  'sends SIGTERM to what ignores the second request': [
    'background',
    '1 signal SIGINT, 2 signal SIGINT, 3 ends background, 3 exit 1',
    '1 SIGINT group, 2 SIGINT group, 2 SIGTERM background, 3 stopped',
  ],
  'reaches every process at once with --signal-all': [
    'daemon',
    '1 signal SIGTERM, 2 exit 143, 9 ends daemon',
    '1 SIGTERM group, 1 SIGTERM daemon, 9 stopped',
    { signalsAll: true },
  ],
  'does not take a second reload for a second request': [
    'daemon',
    '1 signal SIGHUP, 5 signal SIGHUP, 30 exit 0',
    '1 SIGHUP group, 5 SIGHUP group, 30 exited',
  ],
  'passes a second Ctrl-C on, but not to the jobs of an interactive shell': [
    'worker task shell editor',
    '1 terminal SIGINT, 9 terminal SIGINT, 10 ends task, 20 ends worker, 20 ends shell, 20 ends editor, 30 exit 0',
    '9 SIGINT task, 30 exited missed task',
  ],
  'takes SIGTERM after Ctrl-C for a second request': [
    'worker task',
    '1 terminal SIGINT, 2 signal SIGTERM, 3 ends task, 3 ends worker, 3 exit 143',
    '2 SIGTERM group, 2 SIGTERM task, 3 stopped',
  ],
  'takes Ctrl-C after SIGTERM for a second request': [
    'task',
    '1 signal SIGTERM, 30 terminal SIGINT, 31 ends task, 31 exit 143',
    '1 SIGTERM group, 30 SIGINT task, 31 stopped missed task',
  ],
  'forgets each Ctrl-C that a prompt with a daemon has survived': [
    'daemon',
    '1 terminal SIGINT, 20 terminal SIGINT, 40 exit 0',
    '40 exited',
  ],
  'takes SIGTERM for a first request when Ctrl-C is forgotten': [
    'daemon',
    '1 terminal SIGINT, 20 signal SIGTERM, 21 ends daemon, 21 exit 0',
    '20 SIGTERM group, 21 stopped',
  ],
  'reaches a step in its own session with two Ctrl-C in a row': [
    'daemon',
    '1 terminal SIGINT, 20 terminal SIGINT, 22 terminal SIGINT, 23 ends daemon, 23 exit 130',
    '22 SIGINT daemon, 23 stopped',
  ],
  'remembers Ctrl-C while a step that it has missed runs': [
    'worker task',
    '1 terminal SIGINT, 50 terminal SIGINT, 51 ends task, 51 ends worker, 51 exit 130',
    '50 SIGINT task, 51 stopped missed task',
  ],
  'forgets Ctrl-C when the step that it has missed has ended': [
    'worker task daemon',
    '1 terminal SIGINT, 2 ends task, 20 terminal SIGINT, 30 ends worker, 40 exit 0',
    '40 exited',
  ],
  'waits for brief work in the background': ['worker', '1 exit 0, 2 ends worker', '2 exited'],
  'ends longer work in the background': [
    'worker daemon',
    '1 exit 0',
    '3 SIGTERM group, 5 SIGKILL group, 6 exited',
  ],
  'waits for the work in the background of a success': [
    'worker',
    '1 exit 0, 30 ends worker',
    '30 exited',
    { awaitsBackground: true },
  ],
  'ends that work after a minute': [
    'worker',
    '1 renewed 99, 1 exit 0',
    '61 SIGTERM group, 63 SIGKILL group, 64 exited incomplete',
    { awaitsBackground: true },
  ],
  'gives that of a failure two seconds': [
    'worker',
    '1 exit 1',
    '3 SIGTERM group, 5 SIGKILL group, 6 exited',
    { awaitsBackground: true },
  ],
  'leaves everything with --leave-running': ['worker', '1 exit 0', '1 exited', { leavesRunning: true }],
  'leaves other groups to a command that takes its time': [
    'daemon',
    '1 signal SIGTERM, 30 ends daemon, 31 exit 0',
    '1 SIGTERM group, 31 stopped missed daemon',
  ],
  'forwards a later signal, but not a duplicate': [
    '',
    '1 signal SIGINT, 1 signal SIGINT, 2 signal SIGINT, 3 exit 0',
    '1 SIGINT group, 2 SIGINT group, 3 stopped',
  ],
  'leaves a task to its worker while that lives': [
    'worker task',
    '1 signal SIGTERM, 1 exit 143, 30 ends worker, 40 ends task',
    '1 SIGTERM group, 30 SIGTERM task, 40 stopped',
  ],
  'signals orphans once, and kills them at a further signal': [
    'daemon child',
    '1 signal SIGINT, 2 exit 0, 9 signal SIGINT',
    '1 SIGINT group, 2 SIGINT daemon, 2 SIGINT child, 9 SIGKILL daemon, 9 SIGKILL child, 10 stopped',
  ],
  'does not kill workers because of a duplicate': [
    'worker',
    '1 signal SIGTERM, 1 exit 143, 1 signal SIGTERM, 9 ends worker',
    '1 SIGTERM group, 9 stopped',
  ],
  'sends SIGTERM to what ignores Ctrl-C': [
    'worker background',
    '1 terminal SIGINT, 1 exit 1, 2 ends background, 9 ends worker',
    '1 SIGTERM background, 9 stopped',
  ],
  'kills at the limit of the user': [
    '',
    '1 signal SIGTERM',
    '1 SIGTERM group, 6 SIGKILL group, 7 stopped',
    { killAfterMs: 5_000 },
  ],
  'does not take a reload for a stop': [
    'daemon',
    '1 signal SIGHUP, 2 signal SIGUSR1, 30 exit 0',
    '1 SIGHUP group, 2 SIGUSR1 main, 30 exited',
    { killAfterMs: 5_000 },
  ],
  'stops a worker that survives a hangup': [
    'worker',
    '1 signal SIGHUP, 2 exit 1, 9 ends worker',
    '1 SIGHUP group, 2 SIGTERM group, 9 stopped',
  ],
  'ends the rest of a killed command': [
    'daemon',
    '1 exit 137 SIGKILL',
    '1 SIGTERM daemon, 3 SIGKILL daemon, 4 killed',
  ],
  'ends everything once after a loss': [
    'daemon',
    '1 lost, 2 abandoned, 2 signal SIGTERM',
    '1 SIGTERM group, 1 SIGTERM daemon, 3 SIGKILL group, 3 SIGKILL daemon, 4 lost',
  ],
  'reports a loss whatever the exit code': ['', '1 lost, 2 exit 0', '1 SIGTERM group, 2 lost'],
  'does not repeat SIGTERM at a loss': [
    'daemon',
    '1 signal SIGTERM, 5 lost',
    '1 SIGTERM group, 5 SIGTERM daemon, 7 SIGKILL group, 7 SIGKILL daemon, 8 lost missed daemon',
  ],
  'ends a draining job at the deadline': [
    'worker',
    '1 signal SIGTERM, 1 exit 143',
    '1 SIGTERM group, 62 SIGKILL group, 63 lost',
  ],
  'leaves only SIGTERM to a second wrapper': [
    'nested',
    '1 abandoned',
    '1 SIGTERM group, 3 SIGKILL group, 3 SIGKILL nested, 4 lost',
  ],
  'ends everything at the maximum hold, which progress moves': [
    'daemon',
    '1 limited 5, 4 limited 9',
    '9 SIGTERM group, 9 SIGTERM daemon, 11 SIGKILL group, 11 SIGKILL daemon, 12 overdue',
  ],
  'ends a draining job at the maximum hold': [
    'worker',
    '1 limited 9, 1 signal SIGTERM, 1 exit 143',
    '1 SIGTERM group, 11 SIGKILL group, 12 overdue',
  ],
  'keeps the result of a command that has ended before the maximum hold': [
    'worker',
    '1 limited 2, 1 exit 0, 3 ends worker',
    '3 exited',
  ],
  'kills a dismissed job that does not stop': [
    '',
    '1 dismissed',
    '1 SIGTERM group, 11 SIGKILL group, 12 stopped',
  ],
  'gives a dismissed job the time of --kill-after': [
    '',
    '1 dismissed, 20 exit 0',
    '1 SIGTERM group, 20 stopped',
    { killAfterMs: 30_000 },
  ],
  'follows renewals': ['', '50 renewed 80', '80 SIGTERM group, 82 SIGKILL group, 83 lost'],
  'shortens the grace period after a pause': [
    '',
    '59 pause 61',
    '61 SIGTERM group, 62 SIGKILL group, 63 lost',
  ],
  'kills at once after a long pause': ['', '1 pause 90', '90 SIGTERM group, 90 SIGKILL group, 91 lost'],
  'gives up on what it cannot kill': [
    'foreign',
    '1 lost, 2 exit 0',
    '1 SIGTERM group, 1 SIGTERM foreign, 3 SIGKILL foreign, 4 SIGKILL foreign, 5 lost foreign',
  ],
}

function play(names: string, events: string, plan: Partial<JobPlan> = {}): string {
  let alive = Object.entries(PROCESSES)
    .filter(([id]) => `main ${names}`.includes(id))
    .map(
      ([id, each]) =>
        ({ id, label: id, ignored: [], isNested: false, hasLeftSession: false, ...each }) as JobProcess,
    )
  const defaults = {
    mark: '',
    startedAt: 0,
    graceMs: 2_000,
    leavesRunning: false,
    awaitsBackground: false,
    killAfterMs: undefined,
    signalsAll: false,
  }
  let state = initialJobState({ ...defaults, ...plan }, 60_000)
  let second = 0
  const log: string[] = []
  const handle = (event: JobEvent): void => {
    const next = advance(state, event, second * 1_000, () => alive)
    state = JSON.parse(JSON.stringify(next.state))
    for (const [to, signal] of next.signals) {
      log.push(`${second} ${signal} ${to === -10 ? 'group' : alive.find(({ pid }) => pid === to)!.id}`)
      if (signal === 'SIGKILL')
        alive = alive.filter(({ id, pid, group }) => id === 'foreign' || (pid !== to && group !== -to))
    }
  }
  const happen = ([, type, value, signal = null]: string[]): void => {
    if (type === 'exit' || type === 'ends')
      alive = alive.filter(({ id }) => id !== (type === 'exit' ? 'main' : value))
    if (type === 'exit') handle({ type: 'exited', code: Number(value), signal } as JobEvent)
    else if (type === 'pause') second = Number(value)
    else if (type === 'renewed') handle({ type, lostAtMs: Number(value) * 1_000 })
    else if (type === 'limited') handle({ type, overdueAtMs: Number(value) * 1_000 })
    else if (type !== 'ends') handle({ type, signal: value } as JobEvent)
  }
  handle({ type: 'started', leader: { pid: 10 } })
  while (state.phase !== 'ended' && ++second < 100) {
    for (const event of events.split(', ')) if (event.startsWith(`${second} `)) happen(event.split(' '))
    handle({ type: 'tick' })
  }
  const named = (['missed', 'spared'] as const).flatMap((key) =>
    state[key]?.length ? [key, ...state[key]] : [],
  )
  return [
    ...log,
    [second, state.how, ...state.survivors, ...named, ...(state.isIncomplete ? ['incomplete'] : [])].join(
      ' ',
    ),
  ].join(', ')
}

describe('the lifecycle of a job', () => {
  for (const [title, [processes, events, expected, plan]] of Object.entries(STORIES))
    it(title, () => assert.equal(play(processes, events, plan), expected))
})
