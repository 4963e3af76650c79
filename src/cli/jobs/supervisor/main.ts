/**
 * The supervisor's entry point, started by supervisor-process.ts. It guards all jobs of one wrapper: it reads
 * orders, and writes a report after each change.
 */

import { detachOutput } from '../../printing/background.js'
import type { DemotionTakeover } from '../demotion.js'
import { JobDriver } from '../job-driver.js'
import { becomeSupervisor, readJsonLines, type SupervisorOrder, WITH_OUTPUT } from '../protocol.js'
import type { JobState } from '../state.js'
import { guardDemotion } from './takeover.js'

const write = becomeSupervisor()
if (process.argv.includes(WITH_OUTPUT)) detachOutput(3, 4)

const jobs = new JobDriver()
let newestMark = ''
let handled = 0
let demotion: DemotionTakeover | undefined

const notifyDemotion = guardDemotion((takeover) => {
  demotion = takeover
  report()
  if (takeover.isOk !== undefined) return
  for (const { mark, how } of jobs.states) if (how !== 'overdue') jobs.notify(mark, { type: 'lost' })
})

function report(job?: JobState): void {
  write({ handled, job, demotion })
}

readJsonLines(process.stdin, (order: SupervisorOrder) => {
  handled++
  if (order.type === 'job') {
    newestMark = order.state.mark
    jobs.add(order.state, report)
  } else if (order.type === 'demotion') notifyDemotion({ type: 'received', state: order.owed })
  else jobs.notify(order.mark ?? newestMark, order)
  report()
})
process.stdin.on('close', () => {
  for (const { mark } of jobs.states) jobs.notify(mark, { type: 'abandoned' })
  notifyDemotion({ type: 'abandoned' })
})
report()
