/**
 * This module is loaded before a program (`node --import`). On SIGUSR2, it writes the work since the last signal to a file in the
 * directory `PROBE_DIRECTORY`, whose name is the id of the process.
 */
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { performance } from 'node:perf_hooks'
import { CallCounter, type CalledFunction } from './call-counter.js'

export interface ProbedWork {
  readonly functions: readonly CalledFunction[]
  /** These are the turns of the event loop. */
  readonly turns: number
}

const counter = await CallCounter.start()
const file = join(process.env.PROBE_DIRECTORY!, String(process.pid))
let turnsBefore = 0

process.on('SIGUSR2', async () => {
  const { loopCount } = performance.nodeTiming.uvMetricsInfo
  const work: ProbedWork = { functions: await counter.take(), turns: loopCount - turnsBefore }
  turnsBefore = loopCount
  writeFileSync(`${file}.new`, JSON.stringify(work))
  renameSync(`${file}.new`, file)
})
