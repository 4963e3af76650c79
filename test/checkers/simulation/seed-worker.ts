import { parentPort, workerData } from 'node:worker_threads'
import { Simulation } from './simulation.js'
import { SlowPhase } from './slow/slow-phase.js'

/** The settings of a thread, for all its seeds. */
export interface SeedWorkerSettings {
  readonly troubleMs: number
  readonly trace: boolean
}

/** A thread that runs the seeds it is sent, one after the other, and sends back the result of each. */
const { troubleMs, trace }: SeedWorkerSettings = workerData
const print = trace ? { print: (line: string) => void process.stdout.write(`${line}\n`) } : {}

parentPort!.on('message', async (seed: number) => {
  const faulty = await new Simulation({ seed, troubleMs, ...print }).run()
  if (faulty.breach !== undefined) return parentPort!.postMessage(faulty)
  const slow = await new SlowPhase({ seed, ...print }).run()
  parentPort!.postMessage({
    ...slow,
    hash: faulty.hash + slow.hash,
    simulatedMs: faulty.simulatedMs + slow.simulatedMs,
    counts: { ...faulty.counts, ...slow.counts },
  })
})
