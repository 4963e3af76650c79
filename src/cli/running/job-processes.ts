import { hasVariable, type ListedProcess, listProcesses } from './process-table.js'

/** By these facts, this process and its watchdog recognize the processes of a command. */
export interface JobIdentity {
  /** The command's process group, which is also the pid of its first process. */
  readonly group: number
  /** The name of a variable that only this command was given, and that its descendants inherit. */
  readonly mark: string
  /** No process of the command is older. */
  readonly startedAt: number
  /** The pid of the shell that lends the terminal to the group, if it has the terminal. */
  readonly shell?: number
}

export interface ProcessSet {
  /** Describes each process that runs, for a message. */
  running(): string[]
  /** Has no effect on a process that has ended, or that belongs to another user. */
  signal(signal: NodeJS.Signals): void
}

/** The processes that have stayed in a group. A daemon leaves it. */
export function processesInGroup(group: number, platform: NodeJS.Platform = process.platform): ProcessSet {
  return {
    signal: (signal) => void send(-group, signal),
    running() {
      if (!send(-group, 0)) return []
      const list = (): ListedProcess[] => listProcesses(platform).filter((each) => each.group === group)
      const members = list()
      if (members.length === 0) return send(-group, 0) ? [`process group ${group}`] : []
      // Zombies stay forever if PID 1 does not collect them. One of them may have started a process while the list was read.
      return described(members.every(({ isZombie }) => isZombie) ? list() : members)
    },
  }
}

/** All that a command has started, also in other groups and sessions, as `timeout` and `su` make them. */
export function processesOfJob(job: JobIdentity, platform: NodeJS.Platform = process.platform): ProcessSet {
  const inGroup = processesInGroup(job.group, platform)
  // A process that was found once stays known when its parent ends.
  let known: ListedProcess[] = []
  const outsideGroup = (): ListedProcess[] => {
    const all = listProcesses(platform).filter(
      ({ pid, startedAt }) => pid !== job.shell && startedAt >= job.startedAt,
    )
    const starts = new Map(known.map(({ pid, startedAt }) => [pid, startedAt]))
    const marked = all.filter(
      ({ pid, startedAt }) =>
        starts.get(pid) === startedAt || (platform === 'linux' && hasVariable(pid, job.mark)),
    )
    const pids = new Set([job.group, ...marked.map(({ pid }) => pid)])
    for (const found of pids)
      for (const { pid, parent, group, session } of all)
        if (parent === found || group === found || session === found) pids.add(pid)
    known = all.filter(({ pid }) => pids.has(pid))
    return known.filter(({ group }) => group !== job.group)
  }
  return {
    running: () => [...inGroup.running(), ...described(outsideGroup())],
    signal(signal) {
      // The search comes first, because a signal may end the parents that lead to the others.
      const others = outsideGroup()
      inGroup.signal(signal)
      // A server passes SIGHUP on by itself, if its workers are to get it.
      if (signal !== 'SIGHUP') for (const { pid } of others) send(pid, signal)
    },
  }
}

function described(processes: readonly ListedProcess[]): string[] {
  return processes.filter(({ isZombie }) => !isZombie).map(({ name, pid }) => `${name} (pid ${pid})`)
}

/** Returns whether there was a process to signal. */
function send(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal)
  } catch (error) {
    // EPERM: the process belongs to another user.
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}
