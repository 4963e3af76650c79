import { Worker } from 'node:worker_threads'
import { RENEWER_SCRIPT } from './background-renewer-script.js'

/**
 * The address space for the thread's code. With the much larger default, Node.js aborts under `ulimit -v`.
 */
const CODE_RANGE_MIB = 16

/** Starts the renewer thread. Throws if the runtime allows no threads. */
export function startWorker(workerData: object): Worker {
  // `execArgv` is empty, because the program's flags (loaders, a debugger, --input-type) are not meant for
  // this thread.
  return new Worker(RENEWER_SCRIPT, {
    eval: typeof RENEWER_SCRIPT === 'string',
    workerData,
    execArgv: [],
    // The thread needs no environment variables, and Deno may forbid listing them.
    env: {},
    resourceLimits: { codeRangeSizeMb: CODE_RANGE_MIB },
  })
}
