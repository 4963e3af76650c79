import { randomInt } from 'node:crypto'
import { mkdirSync, mkdtempSync } from 'node:fs'
import { resolve } from 'node:path'
import { Command } from 'commander'
import { wholeNumber } from '../../../src/cli/parsers.js'
import { MONTH_MINUTES } from './events.js'
import { runMonth } from './month-run.js'
import { NO_MONTH } from './needs.js'
import { reportOf } from './report.js'
import { findingsOf } from './verdict.js'

const FINDINGS_SHOWN = 40

const program = new Command('npm run month --')
  .description('Runs the shop of the examples through a compressed month, and judges its ledger.')
  .option(
    '--minutes <n>',
    'a shorter run has no alerts, and does not judge growth',
    wholeNumber(1, MONTH_MINUTES),
    MONTH_MINUTES,
  )
  .option(
    '--seed <n>',
    'orders the events; real processes do not repeat their timing',
    wholeNumber(0, 2 ** 31),
  )
  .option('--planted-bug', 'let a deployment end the shop at once, so that the run must fail', false)
  .parse()
const { minutes, plantedBug, seed = randomInt(2 ** 31) } = program.opts()
if (NO_MONTH) program.error(`This ${NO_MONTH}. "scripts/test chaos --install" installs what is missing.`)

mkdirSync('dist/test-logs', { recursive: true })
const folder = mkdtempSync(resolve('dist/test-logs/month-'))
console.log(`The seed is ${seed}, and Node.js is ${process.version}. The logs and the ledger go to ${folder}`)
const ledger = await runMonth({ minutes, seed, folder, plantedBug })
const findings = findingsOf(ledger)
console.log(['', ...reportOf(ledger), '', ...findings.slice(0, FINDINGS_SHOWN)].join('\n'))
console.log(`The ledger has ${findings.length} findings.`)
process.exit(findings.length === 0 ? 0 : 1)
