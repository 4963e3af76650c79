/** An error in a configuration file. */
export interface ConfigProblem {
  /** From 1; undefined if the problem concerns the whole file. */
  readonly line: number | undefined
  /** As shown in messages: `nodes[1].peer`. Empty if the problem concerns the whole file. */
  readonly key: string
  /** What is wrong and how to fix it: "is missing; write …". */
  readonly text: string
}

/** The configuration is invalid. The message has a line for each problem: file, line, key, problem and remedy. */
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
