import { readdirSync, readFileSync } from 'node:fs'

/** Linux reports CPU time in hundredths of a second. */
const MS_PER_TICK = 10
/** Fields of /proc/PID/stat, counted from the one after the name of the program: see proc(5). */
const PARENT_FIELD = 1
/** These are the user and system time of the process, and of its children that have ended. */
const TICK_FIELDS = [11, 12, 13, 14]

export interface ProcessUsage {
  readonly cpuMs: number
  /** The part of `cpuMs` that its running children have used. The gateway is the child of a node's core. */
  readonly childrenCpuMs: number
  /** `RssAnon`, which leaves out the code of the program and other mapped files. */
  readonly memoryMiB: number
  /** `VmRSS`, which counts a mapped file once for each process. */
  readonly residentMiB: number
}

/** What each process has used so far, together with its children: PostgreSQL has one for each connection. Linux only. */
export function usageOf(pids: readonly number[]): ProcessUsage[] {
  const all = readdirSync('/proc')
    .map(Number)
    .filter(Number.isInteger)
    .map((pid) => ({
      pid,
      stat: read(pid, 'stat')
        .replace(/^.*\) /s, '')
        .split(' ')
        .map(Number),
    }))
  return pids.map((root) => {
    let [cpuMs, childrenCpuMs, memoryMiB, residentMiB] = [0, 0, 0, 0]
    for (const { pid, stat } of all) {
      if (pid !== root && stat[PARENT_FIELD] !== root) continue
      const ms = MS_PER_TICK * TICK_FIELDS.reduce((sum, field) => sum + (stat[field] ?? 0), 0)
      cpuMs += ms
      if (pid !== root) childrenCpuMs += ms
      memoryMiB += statusMiB(pid, 'RssAnon')
      residentMiB += statusMiB(pid, 'VmRSS')
    }
    return { cpuMs, childrenCpuMs, memoryMiB, residentMiB }
  })
}

function statusMiB(pid: number, field: string): number {
  return Number(new RegExp(`${field}:\\s+(\\d+) kB`).exec(read(pid, 'status'))?.[1] ?? 0) / 1024
}

/** Empty if the process has ended. */
function read(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8')
  } catch {
    return ''
  }
}
