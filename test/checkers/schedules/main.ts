import { Command, InvalidArgumentError } from 'commander'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { judgeSeed } from './judge.js'
import { violationText } from './violation.js'

const { seeds, from, level, trace } = new Command('judge')
  .description('Plays some hours of scheduled jobs for each seed, and judges them by the manual.')
  .option('--seeds <n>', 'how many', wholeNumber, 200)
  .option('--from <seed>', 'the first', wholeNumber, 1)
  .option('--level <n>', 'the feature level of the cluster, from 8 on', wholeNumber, FEATURE_LEVEL)
  .option('--trace', 'print everything that happens', false)
  .parse()
  .opts<{ seeds: number; from: number; level: number; trace: boolean }>()

let failed = 0
for (let seed = from; seed < from + seeds; seed++) {
  const violations = await judgeSeed({ seed, level, print: trace ? print : undefined })
  for (const [first] of Map.groupBy(violations, ({ job, fault }) => `${job} ${fault}`).values())
    print(violationText(first!))
  if (violations.length > 0) failed++
}
print(`${seeds - failed} passed, ${failed} failed`)
process.exitCode = failed === 0 ? 0 : 1

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}

function wholeNumber(text: string): number {
  const value = Number(text)
  if (Number.isSafeInteger(value) && value >= 1) return value
  throw new InvalidArgumentError('give a whole number, 1 or more')
}
