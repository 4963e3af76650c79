/**
 * `elect --forever` of 0.6.0 starts a supervisor for each term, also after an upgrade has replaced its files. So this program keeps
 * that path and that protocol: it takes the first state as its argument, reads events, and writes each new state.
 */

import { driveJob } from '../job-driver.js'
import { becomeSupervisor, readJsonLines } from '../protocol.js'
import type { JobEvent } from '../state.js'

const report = becomeSupervisor()
let handled = 0
const notify = driveJob(JSON.parse(process.argv[2]!), (state) => {
  report({ state, handled })
  if (state.phase === 'ended') process.stdin.destroy()
})
readJsonLines(process.stdin, (event: JobEvent) => {
  handled++
  notify(event)
})
process.stdin.on('close', () => notify({ type: 'abandoned' }))
