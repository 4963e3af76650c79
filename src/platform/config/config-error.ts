export interface ConfigProblem {
  /** The line number, from 1, or undefined if the problem concerns the whole file. */
  readonly line: number | undefined
  /** The path of the key, such as `nodes[1].peer`, or '' for the whole file. */
  readonly key: string
  /** What is wrong and how to fix it: "is missing; write …". */
  readonly text: string
}

/** The configuration is invalid. The message has one line per problem. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError'

  constructor(
    readonly file: string,
    readonly problems: readonly ConfigProblem[],
  ) {
    super(problems.map((problem) => describe(file, problem)).join('\n'))
  }
}

function describe(file: string, { line, key, text }: ConfigProblem): string {
  const place = line === undefined ? file : `${file}:${line}`
  return `${place}: ${key === '' ? '' : `${key} `}${text}.`
}
