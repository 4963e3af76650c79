import { Session } from 'node:inspector/promises'

export interface CalledFunction {
  /** This is a folder of the project, the name of a library, or `Node.js`. */
  readonly folder: string
  readonly file: string
  readonly name: string
  readonly calls: number
}

/** Counts the calls of all JavaScript functions in this process, with the coverage of V8. That makes them several times slower. */
export class CallCounter {
  readonly #session = new Session()

  static async start(): Promise<CallCounter> {
    const counter = new CallCounter()
    counter.#session.connect()
    await counter.#session.post('Profiler.enable')
    await counter.#session.post('Profiler.startPreciseCoverage', { callCount: true })
    return counter
  }

  /** Returns the functions that have run since the last call. */
  async take(): Promise<CalledFunction[]> {
    const { result } = await this.#session.post('Profiler.takePreciseCoverage')
    return result.flatMap(({ url, functions }) => {
      const place = { folder: folderOf(url), file: url.slice(url.lastIndexOf('/') + 1) }
      return functions
        .map(({ functionName, ranges }) => ({ ...place, name: functionName, calls: ranges[0]!.count }))
        .filter(({ calls }) => calls > 0)
    })
  }
}

function folderOf(url: string): string {
  if (url.startsWith('node:')) return 'Node.js'
  const found = /.*\/node_modules\/([^/]+)/.exec(url) ?? /.*\/dist[^/]*\/(?:src\/)?([^/]+)/.exec(url)
  return found?.[1] ?? 'other'
}
