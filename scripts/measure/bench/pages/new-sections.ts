import { PERFORMANCE_PAGE } from './marks.js'

/**
 * A page has no table without figures, so a new section waits here until its first run inserts it above the line `before`.
 * Remove the entry when the section is committed.
 */
const NEW_SECTIONS = [
  {
    path: 'README.md',
    mark: 'ratios',
    before: '<!-- measured: headlines -->',
    text: `<!-- measured: ratios -->

TABLE

For these rates, the services take turns in rounds of a second, for at least ten minutes. The next table has the range of three rounds:`,
  },
  {
    path: PERFORMANCE_PAGE,
    mark: 'languages',
    before: '## Other clients',
    text: `## Each language against its peers

Each library takes its own kind of lock: kazoo and Curator from ZooKeeper, and aetcd and etcd's client from etcd. The workers share one client.
The libraries take turns in ten rounds of 1.5 s. A cell has the median ratio of their cycles/s, and its quartiles.

<!-- measured: languages -->

TABLE

<!-- measured: language-versions -->

VERSIONS

aetcd leaves a lease behind for each attempt, and the time to remove those is not counted. \`npm run bench -- --languages\` measures and writes only this section.`,
  },
]

/** Adds the sections that the page lacks, if their marks are among these. The marks must then be filled. */
export function withNewSections(path: string, page: string, marks: readonly string[]): string {
  return NEW_SECTIONS.filter((section) => section.path === path && marks.includes(section.mark))
    .filter(({ mark }) => !page.includes(`<!-- measured: ${mark} -->`))
    .reduce((grown, { before, text }) => grown.replace(`\n${before}\n`, (line) => `\n${text}\n${line}`), page)
}
