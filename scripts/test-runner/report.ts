import type { JobResult } from './job.js'

const REPORT_LINES = 60
const SLOWEST = 10

/** One line for a part. Its seconds are the sum of its jobs, which run side by side with others. */
export function partLine(part: string, results: readonly JobResult[]): string {
  const { passed, failed, skipped } = totalsOf(results)
  const seconds = Math.round(results.reduce((sum, result) => sum + result.seconds, 0))
  const figures = [`${passed} passed`, `${failed} failed`, `${seconds} s`].map((text) => text.padStart(12))
  return `  ${part.padEnd(26)}${figures.join('')}${skipped > 0 ? `   ${skipped} skipped` : ''}`
}

/** Says what only the full run does. `namesFiles` adds a line for each file. */
export function leftToFullRun(
  results: readonly JobResult[],
  wholeFiles: readonly string[],
  namesFiles: boolean,
): string[] {
  const partly = results.filter(({ leftToFullRun = 0 }) => leftToFullRun > 0)
  const count = partly.reduce((sum, { leftToFullRun = 0 }) => sum + leftToFullRun, 0)
  const lines = [
    ...partly.map(({ job, leftToFullRun }) => `  ${leftToFullRun} of ${job.name}`),
    ...wholeFiles.map((file) => `  all of test/${file}.test.ts`),
  ]
  return [
    '',
    `Left to "scripts/test full": ${count} tests and ${wholeFiles.length} whole files of these tiers`,
    ...(namesFiles ? lines : []),
  ]
}

/** Comes last, because a log of CI may keep only its end. */
export function summary(results: readonly JobResult[]): string[] {
  const slowest = [...results].sort((a, b) => b.seconds - a.seconds).slice(0, SLOWEST)
  const skipped = results.flatMap(({ job, skipped }) => skipped.map((line) => `  ${job.name}: ${line}`))
  return [
    ...section(
      'Slowest',
      slowest.map(({ job, seconds }) => `${seconds.toFixed(0).padStart(5)} s  ${job.name}`),
    ),
    ...section('Skipped', skipped),
    ...results.flatMap(({ job, failed, output }) =>
      failed > 0 ? section(`Failed: ${job.name}`, failureOf(output)) : [],
    ),
  ]
}

/** The last line, and whether the run has passed. With `mustRunAll`, a skipped test is a failed one. */
export function conclusion(
  results: readonly JobResult[],
  mustRunAll: boolean,
): { line: string; hasPassed: boolean } {
  const totals = totalsOf(results)
  const failed = totals.failed + (mustRunAll ? totals.skipped : 0)
  const skipped = totals.skipped > 0 && !mustRunAll ? `, ${totals.skipped} skipped` : ''
  return { line: `${totals.passed} passed, ${failed} failed${skipped}`, hasPassed: failed === 0 }
}

function totalsOf(results: readonly JobResult[]): Record<'passed' | 'failed' | 'skipped', number> {
  const totals = { passed: 0, failed: 0, skipped: 0 }
  for (const { passed, failed, skipped } of results) {
    totals.passed += passed
    totals.failed += failed
    totals.skipped += skipped.length
  }
  return totals
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ['', title, ...lines]
}

function failureOf(output: string): string[] {
  const lines = output.trimEnd().split('\n')
  const start = lines.findIndex((line) => line.endsWith('failing tests:'))
  return start < 0 ? lines.slice(-REPORT_LINES) : lines.slice(start + 1, start + 1 + REPORT_LINES)
}
