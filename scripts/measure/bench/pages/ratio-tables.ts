import { table } from '../../../build/generate/markdown.js'
import { rateOf, rowOf } from '../interfaces/report.js'
import { LANGUAGE_WORKLOADS, type LanguageFigures } from '../languages.js'
import { ratioText } from '../peers/alternation.js'
import type { ComparisonRow } from '../peers/compare.js'
import { format } from '../peers/report.js'
import { WORKLOADS } from '../peers/workloads.js'
import { RATIO_WORKLOADS } from '../ratios.js'

export const AT_FULL_SPEED = {
  '1': 'one worker',
  hot: '16 clients that want one lock',
  '256': '256 workers with their own locks, on one client',
  '256x256': '256 clients with their own locks',
}

/** The Markdown for the mark that `--ratios` can fill by itself. */
export const RATIO_TABLES: Readonly<
  Record<string, (figures: { ratios: readonly ComparisonRow[] }) => string>
> = {
  ratios: ({ ratios: rows }) =>
    table(
      ['cycles/s of', 'Lockkeeper', 'etcd', 'median ratio (quartiles)'],
      RATIO_WORKLOADS.map((name) => {
        const [ours, theirs] = ['Lockkeeper', 'etcd'].map(
          (service) => rowOf({ rows }, service, WORKLOADS[name]!)!,
        )
        return [AT_FULL_SPEED[name], format(rateOf(ours)), format(rateOf(theirs)), ratioText(ours!, theirs!)]
      }),
    ),
}

/** The Markdown for the marks that `--languages` can fill by itself. */
export const LANGUAGE_TABLES: Readonly<Record<string, (figures: { languages: LanguageFigures }) => string>> =
  {
    'language-versions': ({ languages: { releases, cores } }) =>
      `These figures are for ${new Intl.ListFormat('en').format(releases)}, on one machine with ${cores} cores.`,

    languages: ({ languages }) => {
      const { one, many, contended } = LANGUAGE_WORKLOADS
      return table(
        ['our client', 'divided by', 'one worker', `${many.workers} workers`, 'one contended lock'],
        languages.pairs.map(([ours, theirs]) => [
          ours,
          theirs,
          ...[one, many, contended].map((workload) =>
            ratioText(rowOf(languages, ours, workload)!, rowOf(languages, theirs, workload)!),
          ),
        ]),
      )
    },
  }
