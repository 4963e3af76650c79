import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'

/** A prime, so that it is not in step with a timer. */
export const SAMPLES_PER_SECOND = 499
/** The arguments of `perf` that begin to record. */
export const PERF_RECORD = `record --quiet --no-buildid --event cpu-clock --freq ${SAMPLES_PER_SECOND}`.split(
  ' ',
)

/** Why the CPU can't be sampled on this machine, or false. */
export function whyNoPerf(): string | false {
  const { status } = spawnSync('perf', ['stat', '--event', 'cpu-clock', 'true'])
  return status !== 0 && "needs perf (Debian's linux-perf), and the permission to use it"
}

/** Runs `perf` to its end, and passes each line of its output on. */
export async function perf(
  args: readonly string[],
  onLine: (line: string) => void = () => undefined,
): Promise<void> {
  const child = spawn('perf', args, { stdio: ['ignore', 'pipe', 'inherit'] })
  createInterface(child.stdout).on('line', onLine)
  const [code] = await once(child, 'close')
  if (code !== 0) throw new Error(`perf ${args[0]} ended with ${code}`)
}
