import { readFileSync } from 'node:fs'
import { Session } from 'node:inspector/promises'
import { RAFT_FOLDER, withReadableFields } from './loader.js'

/** Call it before raft/ is loaded. The returned function lists the functions and branches of raft/ that have not run. */
export async function watchBranches(): Promise<() => Promise<string[]>> {
  const session = new Session()
  session.connect()
  await session.post('Profiler.enable')
  await session.post('Profiler.startPreciseCoverage', { detailed: true })
  return async () => {
    const { result } = await session.post('Profiler.takePreciseCoverage')
    return result
      .filter(({ url }) => url.startsWith(RAFT_FOLDER))
      .flatMap(({ url, functions }) => {
        const source = withReadableFields(readFileSync(new URL(url), 'utf8'))
        return functions.flatMap(({ functionName, ranges }) =>
          ranges
            .filter(({ count }) => count === 0 && functionName !== 'allFields')
            .map(({ startOffset, endOffset }) =>
              source.slice(startOffset, endOffset).replace(/\s+/g, ' ').slice(0, 70),
            )
            .map((code) => `${url.slice(RAFT_FOLDER.length)}, ${functionName}: ${code}`),
        )
      })
  }
}
