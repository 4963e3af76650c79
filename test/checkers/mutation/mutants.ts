import { readdirSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import { seeded } from '../../unit/raft/cluster.js'

export interface SourceMutant {
  readonly path: string
  readonly description: string
  /** The whole file, with the change. */
  readonly source: string
}

/** Lets Stryker list the mutants of these folders, and draws a sample. Strings stay, because most of them are messages. */
export async function sampleMutants(
  folders: readonly string[],
  count: number,
  seed: number,
): Promise<SourceMutant[]> {
  const { Instrumenter } = createRequire(resolve('test/checkers/mutation/tools/package.json'))(
    '@stryker-mutator/instrumenter',
  )
  const files = folders
    .flatMap((folder) =>
      readdirSync(folder)
        .sort()
        .map((name) => `${folder}/${name}`),
    )
    .filter((name) => name.endsWith('.ts'))
    .map((name) => ({ name, content: readFileSync(name, 'utf8'), mutate: true }))
  const logger = { debug() {}, info() {}, warn: console.warn, isDebugEnabled: () => false }
  const { mutants } = await new Instrumenter(logger).instrument(files, {
    plugins: null,
    ignorers: [],
    excludedMutations: [],
  })
  const random = seeded(seed)
  const all = mutants.filter(({ mutatorName }) => mutatorName !== 'StringLiteral')
  console.log(`There are ${all.length} mutants.`)
  while (all.length > count) all.splice(Math.floor(random() * all.length), 1)
  return all.map(({ fileName: path, location: { start, end }, replacement, mutatorName }) => {
    const text = readFileSync(path, 'utf8')
    const [from, to] = [start, end].map(({ line, column }) =>
      text.split('\n', line).reduce((sum, { length }) => sum + length + 1, column),
    )
    const code = mutatorName === 'LogicalOperator' ? `(${replacement})` : replacement
    const change = [text.slice(from, to), replacement]
      .map((part) => part.replace(/\s+/g, ' ').slice(0, 80))
      .join('  ->  ')
    return {
      path,
      description: `${path}:${start.line + 1}: ${change}`,
      source: text.slice(0, from) + code + text.slice(to),
    }
  })
}
