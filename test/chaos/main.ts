import { randomInt } from 'node:crypto'
import { mkdirSync, mkdtempSync } from 'node:fs'
import { resolve } from 'node:path'
import { Command, Option } from 'commander'
import { wholeNumber } from '../../src/cli/parsers.js'
import { needsCommit, PREVIOUS } from '../support/harness/released-build.js'
import { NO_STRACE } from '../support/harness/strace.js'
import { needsLinux } from '../support/needs.js'
import { runChaos } from './chaos-run.js'
import { PRODUCT_BUGS } from './planted-bugs.js'

const program = new Command('npm run chaos --')
  .description(
    'Runs the packed release with faults and seven client libraries, and lets Porcupine judge what they saw.',
  )
  .option('--minutes <n>', 'how long faults are caused', wholeNumber(1, 180), 1)
  .addOption(new Option('--nodes <n>', 'the size of the cluster').choices(['3', '5']).default('3'))
  .option(
    '--seed <n>',
    'chooses the faults; real processes do not repeat their timing',
    wholeNumber(0, 2 ** 31),
  )
  .addOption(
    new Option('--plant <bug>', 'put a bug into the nodes, which the run must find').choices(
      Object.keys(PRODUCT_BUGS),
    ),
  )
  .parse()
const { minutes, nodes, plant, seed = randomInt(2 ** 31) } = program.opts()
const missing = needsLinux('/proc') || NO_STRACE || needsCommit(PREVIOUS.commit)
if (missing) program.error(`This ${missing}.`)

mkdirSync('dist/test-logs', { recursive: true })
const folder = mkdtempSync(resolve('dist/test-logs/chaos-'))
console.log(
  `The seed is ${seed}, and Node.js is ${process.version}. The logs and the history go to ${folder}`,
)
try {
  await runChaos({ minutes, nodes: Number(nodes), seed, folder, plant })
} catch (error) {
  console.error(error)
  process.exitCode = 1
}
process.exit()
