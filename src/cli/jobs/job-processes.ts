import { randomBytes } from 'node:crypto'
import { constants } from 'node:os'
import { basename } from 'node:path'
import {
  environmentOfProcess,
  type ListedProcess,
  listProcesses,
  type ProcessStat,
  processStat,
} from './process-table.js'
import type { JobLeader, JobPlan, JobProcess, SignalOrder } from './state.js'

/** The value of the marker variable (see `newMark`) in a supervisor. Its jobs have the value 1. */
export const SUPERVISOR = 'supervisor'
const SUPERVISED_MARK = new RegExp(`LOCKKEEPER_JOB_\\w+(?==${SUPERVISOR})`)

/**
 * Returns a name for an environment variable that marks a job's processes. It is unique, so a command under
 * two nested locks inherits both marks.
 */
export function newMark(): string {
  return `LOCKKEEPER_JOB_${randomBytes(8).toString('hex')}`
}

interface ProcessWithEnvironment extends ListedProcess {
  readonly environment: string
}

/** Reads the process table lazily and caches it, so that the jobs of one tick share a read. */
export class ProcessSnapshot {
  readonly #byStart = new Map<number, readonly ProcessWithEnvironment[]>()

  since(startedAt: number, platform: NodeJS.Platform): readonly ProcessWithEnvironment[] {
    const listed =
      this.#byStart.get(startedAt) ??
      listProcesses(platform, startedAt)
        .filter(({ pid }) => pid !== process.pid)
        .map((each) => ({ ...each, environment: platform === 'linux' ? environmentOfProcess(each.pid) : '' }))
    this.#byStart.set(startedAt, listed)
    return listed
  }
}

/**
 * Finds all processes that a command has started, even in other groups and sessions, such as those of
 * `timeout` and `su`.
 */
export class JobProcesses {
  /**
   * The processes last found for each marker variable, so that a process stays known when its parent ends.
   */
  readonly #known = new Map<string, Set<string>>()
  /** True once the main process's group and session are gone, so its pid may be reused. */
  #isLeaderGone = false
  #listed: readonly JobProcess[] = []

  constructor(
    readonly plan: Pick<JobPlan, 'mark' | 'startedAt'>,
    readonly platform: NodeJS.Platform = process.platform,
  ) {}

  list(leader: JobLeader | undefined, snapshot = new ProcessSnapshot()): readonly JobProcess[] {
    const found = this.#search(leader, snapshot)
    // If the main group looks empty, search again: its last process may have forked and exited during the
    // read.
    this.#listed = found.some(({ group }) => group === leader?.pid)
      ? found
      : this.#search(leader, new ProcessSnapshot())
    return this.#listed
  }

  /**
   * Sends the signals. A signal for a group also reaches members that have left it since the last listing, as
   * by `setsid`.
   */
  signal(orders: readonly SignalOrder[]): void {
    for (const [pid, signal] of orders)
      if (pid < 0) this.#signalGroup(-pid, signal)
      else sendSignal(pid, signal)
  }

  /**
   * Signals a group, and separately each member that has left it. A member that handles the signal is checked
   * only beforehand: it may leave in response, as with `exec timeout`, and be signalled twice.
   */
  #signalGroup(group: number, signal: NodeJS.Signals): void {
    const members = this.#listed.filter((each) => each.group === group)
    const before = members.flatMap((each) => presentStateOf(each) ?? [])
    sendSignal(-group, signal)
    for (const member of before) {
      const isHandled = member.handledMask & (1 << (constants.signals[signal] - 1))
      const state = isHandled ? member : presentStateOf({ id: idOf(member), pid: member.pid })
      if (state !== undefined && state.group !== group) sendSignal(state.pid, signal)
    }
  }

  #search(leader: JobLeader | undefined, snapshot: ProcessSnapshot): JobProcess[] {
    const all = snapshot.since(this.plan.startedAt, this.platform).filter(({ pid }) => pid !== leader?.shell)
    const root = this.#isLeaderGone ? undefined : leader?.pid
    const members = this.#family(all, this.plan.mark, root)
    const innerMarks = members.flatMap(({ environment }) => SUPERVISED_MARK.exec(environment)?.[0] ?? [])
    const nested = new Set(innerMarks.flatMap((mark) => this.#family(members, mark)))
    const found = members
      // Skip zombies, which stay forever if PID 1 does not reap them.
      .filter(({ isZombie, pid }) => !isZombie && pid !== leader?.listener)
      .map((each) => toJobProcess(each, nested.has(each), leader))
    if (root === undefined || all.some(({ group }) => group === root)) return found
    if (sendSignal(-root, 0)) return [...found, hiddenGroup(root)]
    this.#isLeaderGone = !all.some(({ pid, session }) => pid === root || session === root)
    return found
  }

  #family(all: readonly ProcessWithEnvironment[], mark: string, root?: number): ProcessWithEnvironment[] {
    const known = this.#known.get(mark)
    const marked = all.filter((each) => known?.has(idOf(each)) || each.environment.includes(`${mark}=`))
    const pids = new Set([root, ...marked.map(({ pid }) => pid)])
    for (const found of pids)
      for (const { pid, parent, group, session } of all)
        if (parent === found || group === found || session === found) pids.add(pid)
    const family = all.filter(({ pid }) => pids.has(pid))
    this.#known.set(mark, new Set(family.map(idOf)))
    return family
  }
}

function idOf({ pid, startedAt }: ListedProcess): string {
  return `${pid}@${startedAt}`
}

/** Returns undefined if the process is gone, or the system has no /proc. */
function presentStateOf({ id, pid }: Pick<JobProcess, 'id' | 'pid'>): ProcessStat | undefined {
  const state = processStat(pid)
  return state !== undefined && idOf(state) === id ? state : undefined
}

function toJobProcess(listed: ListedProcess, isNested: boolean, leader: JobLeader | undefined): JobProcess {
  const { pid, parent, group, session, name, ignored } = listed
  const hasLeftSession = group !== leader?.pid && session !== (leader?.session ?? leader?.pid)
  return {
    id: idOf(listed),
    pid,
    parent,
    group,
    label: `${name} (pid ${pid})`,
    ignored,
    isNested,
    hasLeftSession,
    isSleep: basename(name) === 'sleep',
  }
}

/** Returns a placeholder for a process group whose members the system does not list. */
function hiddenGroup(group: number): JobProcess {
  const label = `process group ${group}`
  return {
    id: label,
    pid: -group,
    parent: 0,
    group,
    label,
    ignored: [],
    isNested: false,
    hasLeftSession: false,
  }
}

/** Returns whether there was a process to signal. */
export function sendSignal(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal)
  } catch (error) {
    // EPERM means that the process exists, but belongs to another user.
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}
