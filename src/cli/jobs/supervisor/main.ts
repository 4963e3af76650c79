/** The program that supervisor-process.ts starts. It reads orders, and writes a report after each change. */

import { detachOutput } from '../../printing/background.js'
import { driveJob } from '../job-driver.js'
import {
  becomeSupervisor,
  readJsonLines,
  type SupervisorOrder,
  type SupervisorReport,
  WITH_OUTPUT,
} from '../protocol.js'
import type { JobEvent } from '../state.js'
import { guardDemotion } from './takeover.js'

const write = becomeSupervisor()
if (process.argv.includes(WITH_OUTPUT)) detachOutput(3, 4)

const status: SupervisorReport = { handled: 0 }
let notifyJob: ((event: JobEvent) => void) | undefined
const notifyDemotion = guardDemotion((taken) => {
  report({ demotion: taken })
  if (taken.isOk === undefined && status.job?.how !== 'overdue') notifyJob?.({ type: 'lost' })
})

function report(change: Partial<SupervisorReport> = {}): void {
  write(Object.assign(status, change))
}

readJsonLines(process.stdin, (order: SupervisorOrder) => {
  status.handled++
  if (order.type === 'job') notifyJob = driveJob(order.state, (job) => report({ job }))
  else if (order.type === 'demotion') notifyDemotion({ type: 'received', state: order.owed })
  else notifyJob?.(order)
  report()
})
process.stdin.on('close', () => {
  notifyJob?.({ type: 'abandoned' })
  notifyDemotion({ type: 'abandoned' })
})
report()
