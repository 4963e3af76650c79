/** The program that supervisor.ts starts. It takes the first state as its argument, reads events, and writes each new state. */
import { createInterface } from 'node:readline'
import { supervise } from './supervise.js'

// With this name, it outlives `killall node` and `pkill lockkeeper`.
process.title = 'job-supervisor'
for (const signal of ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGUSR1', 'SIGUSR2'])
  process.on(signal, () => {})
process.stdout.on('error', () => {})

let handled = 0
let lastReport = ''
const handle = supervise(JSON.parse(process.argv[2]!), (state, event) => {
  if (event.type !== 'tick') handled++
  const report = `${JSON.stringify({ state, handled })}\n`
  if (report !== lastReport) process.stdout.write(report)
  lastReport = report
  if (state.phase === 'ended') process.stdin.destroy()
})
createInterface(process.stdin)
  .on('line', (line) => handle(JSON.parse(line)))
  .on('error', () => handle({ type: 'abandoned' }))
  .on('close', () => handle({ type: 'abandoned' }))
