/** The program that the watchdog starts. Its arguments are the identity of a job, and the seconds from TERM to KILL. */
import { systemClock } from '../../platform/clock.js'
import { endProcesses } from './end-processes.js'
import { processesOfJob } from './job-processes.js'

const [job, graceSeconds] = process.argv.slice(2)
const graceMs = Math.max(0, Number(graceSeconds) - process.uptime()) * 1_000
await endProcesses(processesOfJob(JSON.parse(job!)), graceMs, systemClock)
