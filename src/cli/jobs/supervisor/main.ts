/** The program that supervisor-process.ts starts. It reads orders, and writes a report after each change. */

import { detachOutput } from '../../printing/background.js'
import { supervise } from '../job-driver.js'
import {
  becomeSupervisor,
  readJsonLines,
  type SupervisorOrder,
  type SupervisorReport,
  WITH_OUTPUT,
} from '../protocol.js'
import type { JobEvent } from '../state.js'
import { LateDemotion } from './takeover.js'

const write = becomeSupervisor()
if (process.argv.includes(WITH_OUTPUT)) detachOutput(3, 4)

const status: SupervisorReport = { handled: 0 }
let notifyJob: ((event: JobEvent) => void) | undefined
const demotion = new LateDemotion((taken) => {
  report({ demotion: taken })
  if (taken.isOk === undefined && status.job?.how !== 'overdue') notifyJob?.({ type: 'lost' })
})

function report(change: Partial<SupervisorReport> = {}): void {
  write(Object.assign(status, change))
}

readJsonLines(process.stdin, (order: SupervisorOrder) => {
  status.handled++
  if (order.type === 'job') notifyJob = supervise(order.state, (job) => report({ job }))
  else if (order.type === 'demotion') demotion.update(order.owed)
  else notifyJob?.(order)
  report()
})
process.stdin.on('close', () => {
  notifyJob?.({ type: 'abandoned' })
  demotion.takeOver('has ended')
})
report()
