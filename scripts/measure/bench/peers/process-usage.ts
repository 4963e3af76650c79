import { readdirSync, readFileSync } from 'node:fs'

/** Linux reports CPU time in hundredths of a second. */
const MS_PER_TICK = 10
/** Fields of /proc/PID/stat, counted from the one after the name of the program: see proc(5). */
const FIELD = { parent: 1, userTicks: 11, systemTicks: 12 } as const

export interface ProcessUsage {
  readonly cpuMs: number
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
    let [cpuMs, memoryMiB, residentMiB] = [0, 0, 0]
    for (const { pid, stat } of all) {
      if (pid !== root && stat[FIELD.parent] !== root) continue
      cpuMs += MS_PER_TICK * ((stat[FIELD.userTicks] ?? 0) + (stat[FIELD.systemTicks] ?? 0))
      memoryMiB += statusMiB(pid, 'RssAnon')
      residentMiB += statusMiB(pid, 'VmRSS')
    }
    return { cpuMs, memoryMiB, residentMiB }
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
