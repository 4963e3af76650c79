import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { PERF_RECORD, perf, SAMPLES_PER_SECOND } from '../perf.js'

/** With these, Node.js writes the addresses of its functions to a file. */
export const PERF_OPTIONS = '--perf-basic-prof --interpreted-frames-native-stack'
/** V8 aligns code to a multiple of this many bytes. */
const BLOCK_BYTES = 32

/** Work that counts as one part, whatever it calls. The first match counts. */
const OUTER_PARTS = {
  'garbage collector':
    /Heap::(CollectGarbage|PerformGarbageCollection)|Scaveng|Marking|MarkCompact|Sweeper|Evacuat|ArrayBufferSweep/,
  compiler: /internal::(compiler|maglev|baseline)::|internal::Compiler::/,
  checkpoints: /\/storage\/checkpoints\/|\/replica\/checkpointer/,
}
/** Otherwise, the innermost function that matches decides. Each part includes its system calls. */
const INNER_PARTS = {
  'state machine': /\/src\/machine\//,
  'Raft and replication': /\/dist\/raft\/|\/src\/(replica|cluster\/membership|service\/reserves)\//,
  disk: /\/src\/storage\/|-level\/|leveldb::|uv__fs_work/,
  'frames between nodes': /\/src\/cluster\/transport\//,
  'link and native frames': /\/src\/(service\/gateway-link|server\/gateway-process|protocol\/frames)/,
  'calls and protobuf': /\/src\/(service|protocol|server\/metrics)\//,
  'gRPC and HTTP/2': /grpc-js|http2/,
  'client library': /\/src\/client\//,
  benchmark: /\/scripts\/bench\/(?!stages\/marks)/,
}
/** Mostly wake-ups and timers. It also has the samples whose stack perf could not follow. */
const REST = 'event loop, and the rest'
/** All that the child of a node does. */
const GATEWAY = 'gateway'

export const CPU_PARTS = [...Object.keys(INNER_PARTS), ...Object.keys(OUTER_PARTS), REST, GATEWAY]

/** By part, in percent of a core. */
export type CpuParts = Readonly<Record<string, number>>

/**
 * Samples all threads of processes that were started with `PERF_OPTIONS`, from now until they have ended. Unlike the
 * profiler of V8, perf does not count the time in which a process waits for a core. Resolves with the parts of each
 * process until `endUs` of the monotonic clock.
 */
export async function sampleCpu(
  pids: readonly number[],
  endUs: number,
  directory: string,
): Promise<CpuParts[]> {
  const file = join(directory, 'perf.data')
  const parents = new Map(pids.flatMap((pid) => childrenOf(pid).map((child) => [child, pid])))
  const all = [...pids, ...parents.keys()]
  await perf([...PERF_RECORD, '--clockid', 'monotonic', '-g', '--pid', all.join(), '--output', file])
  const processes = pids.map((pid) => ({ pid, code: compiledCode(pid), samples: new Map<string, number>() }))
  const endSeconds = endUs / 1e6
  // perf takes a moment to start.
  let firstSeconds = endSeconds
  let sampled = processes[0]!
  let isOfGateway = false
  let stack: string[] = []
  // A sample is a line with the process and the time, a line for each frame from the innermost, and an empty line.
  const format = ['--no-inline', '--fields', 'pid,time,ip,sym']
  await perf(['script', ...format, '--time', `0,${endSeconds.toFixed(6)}`, '--input', file], (line) => {
    const [, first, rest = ''] = /^\s*(\S+) *(.*)/.exec(line) ?? []
    if (first === undefined) {
      const part = isOfGateway ? GATEWAY : partOf(stack)
      sampled.samples.set(part, (sampled.samples.get(part) ?? 0) + 1)
      stack = []
    } else if (line.startsWith('\t')) stack.push(sampled.code.get(blockOf(first)) ?? rest)
    else {
      isOfGateway = parents.has(Number(first))
      sampled = processes.find(({ pid }) => pid === (parents.get(Number(first)) ?? Number(first)))!
      firstSeconds = Math.min(firstSeconds, Number.parseFloat(rest))
    }
  })
  const percentPerSample = 100 / (SAMPLES_PER_SECOND * (endSeconds - firstSeconds))
  return processes.map(({ samples }) =>
    Object.fromEntries([...samples].map(([part, count]) => [part, count * percentPerSample])),
  )
}

export function childrenOf(pid: number): number[] {
  return (
    spawnSync('pgrep', ['-P', `${pid}`], { encoding: 'utf8' })
      .stdout.match(/\d+/g)
      ?.map(Number) ?? []
  )
}

/** Removes the files that `PERF_OPTIONS` made this process write. */
export function removePerfFiles(pid: number): void {
  const logs = readdirSync('.').filter(
    (name) => name.startsWith('isolate-') && name.endsWith(`-${pid}-v8.log`),
  )
  for (const file of [mapFile(pid), ...logs]) rmSync(file, { force: true })
}

/** `stack`: the names of functions, from the innermost. */
function partOf(stack: readonly string[]): string {
  for (const [part, pattern] of Object.entries(OUTER_PARTS))
    if (stack.some((name) => pattern.test(name))) return part
  for (const name of stack)
    for (const [part, pattern] of Object.entries(INNER_PARTS)) if (pattern.test(name)) return part
  return REST
}

/** The names of JavaScript functions, by block. V8 reuses addresses, and perf itself may pick an earlier function. */
function compiledCode(pid: number): Map<number, string> {
  const code = new Map<number, string>()
  for (const [, start, size, name] of readFileSync(mapFile(pid), 'utf8').matchAll(/^(\S+) (\S+) (.*)/gm)) {
    if (/^(Builtin|BytecodeHandler):/.test(name!)) continue
    const first = blockOf(start!)
    for (let k = 0; k * BLOCK_BYTES < Number.parseInt(size!, 16); k++) code.set(first + k, name!)
  }
  return code
}

function blockOf(hexAddress: string): number {
  return Math.floor(Number.parseInt(hexAddress, 16) / BLOCK_BYTES)
}

/** V8 and perf ignore TMPDIR. */
function mapFile(pid: number): string {
  return join('/tmp', `perf-${pid}.map`)
}
