import { spawn } from 'node:child_process'
import { Disk } from '../../../scripts/cluster/traced-disk.js'
import { reaper } from '../../../src/cli/local-cluster/reaper.js'

/** Why processes can't be traced here, as a reason to skip a test; false if they can. */
export const NO_STRACE = await whyNot()

async function whyNot(): Promise<string | false> {
  const victim = spawn(process.execPath, ['-e', 'setTimeout(() => {}, 60_000)'], { stdio: 'ignore' })
  reaper.watch(victim)
  try {
    const disk = await Disk.fail(victim.pid!)
    await disk.recover()
    return false
  } catch (error) {
    return `needs strace, and permission to trace processes (${error instanceof Error ? error.message : error})`
  } finally {
    victim.kill('SIGKILL')
  }
}
