import { Worker } from 'node:worker_threads'
import { RENEWER_SCRIPT } from './background-renewer-script.js'

/** By default a thread reserves so much address space for its code that Node.js aborts the process under `ulimit -v`. */
const CODE_RANGE_MIB = 16

/** Starts a thread of the client. Throws if the runtime allows none. */
export function startWorker(workerData: object): Worker {
  // The program's own flags (loaders, a debugger, --input-type) are not meant for this thread.
  return new Worker(RENEWER_SCRIPT, {
    eval: typeof RENEWER_SCRIPT === 'string',
    workerData,
    execArgv: [],
    // It needs no variable, and Deno may not allow the program to list them.
    env: {},
    resourceLimits: { codeRangeSizeMb: CODE_RANGE_MIB },
  })
}
