import assert from 'node:assert/strict'
import { execSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { brokenLinks } from '../../../scripts/publishing/site/links.js'
import { needs } from '../../support/needs.js'
import { SHORTCUTS } from './banned.js'
import { bannedText, longComments, repeatedTypes, untestedFaults } from './checks.js'
import { pathsIn, type TextFile } from './files.js'
import { forbiddenImports } from './layering.js'
import { datedPages, missingPages } from './manual.js'

/** A check that has gone blind passes always. Here each one has to find what is planted for it, and nothing else. */

function plant(files: Record<string, string>): TextFile[] {
  return Object.entries(files).map(([path, text]) => ({ path, text }))
}

/** What stands before the first space: where the breach is. */
function places(breaches: readonly string[]): string[] {
  return breaches.map((breach) => breach.split(' ')[0]!)
}

it('the checks skip what git ignores', { skip: needs('git') }, (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'lockkeeper-tidy-'))
  t.after(() => rmSync(cwd, { recursive: true }))
  execSync('git init -q && mkdir -p a/.venv && touch a/.venv/b a/c && echo .venv/ >.gitignore', { cwd })
  assert.deepEqual(pathsIn(cwd), ['.gitignore', 'a/c'])
})

describe('the checks find', () => {
  it('comments that are wider than the code of their language, but no table', () => {
    const words = 'word '.repeat(21)
    const files = plant({
      'raft/a.ts': `// ${words}\n/** ${words} */\n * ${words} too\nconst a = 1 // ${words}\n * | ${words} | a |`,
      'clients/go/a.go': `// ${words} too\n\t\t\t\t// ${words}`,
      'clients/java/client/A.java': `// ${words}`,
      'src/machine/generated.ts': `// ${words} too`,
    })
    assert.deepEqual(places(longComments(files)), [
      'raft/a.ts:2',
      'raft/a.ts:3',
      'raft/a.ts:4',
      'clients/go/a.go:2',
      'clients/java/client/A.java:1',
    ])
  })

  it('imports from below, from another layer, and of values where only types are allowed', () => {
    const files = plant({
      'raft/node.ts': `import { x } from '../src/machine/machine.js'`,
      'src/replica/replica.ts': `import {\n  type A,\n  RaftNode,\n} from '../../raft/node.js'`,
      'src/replica/proposals/lanes.ts': `export * from '../../platform/clock.js'`,
      'src/client/keeper.ts': `import type { Clock } from '../replica/ports.js'`,
      'src/client/handles/held.ts': `import type { Session } from '../session/session.js'`,
      'src/platform/clock.ts': `const main = await import('../main.js')`,
      'src/elsewhere/a.ts': '',
      'test/a.test.ts': `import { x } from '../raft/node.js'`,
      // All well:
      'test/unit/raft/a.test.ts': `import { x } from '../../../raft/node.js'`,
      'src/replica/proposals/proposals.ts': `import type { Clock } from '../../platform/clock.js'`,
      'src/machine/machine.ts': `import { Queue } from './queues.js'`,
    })
    assert.deepEqual(
      places(forbiddenImports(files)),
      files.slice(0, 8).map(({ path }) => path),
    )
  })

  it('time, chance and dependencies in the cores, and shortcuts anywhere', () => {
    const files = plant({
      'raft/a.ts': `import fs from 'node:fs'\nexport async function now() {\n  return Date.now()\n}`,
      'src/server/start-node.ts': `import fs from 'node:fs'\nexport const now = Date.now() // ${'TODO'}: later`,
    })
    assert.deepEqual(places(bannedText(files, SHORTCUTS)), [
      'raft/a.ts:3',
      'raft/a.ts:2',
      'raft/a.ts:1',
      'src/server/start-node.ts:2',
    ])
  })

  it('private parts of Node.js and gRPC, and flags that are set at run time', () => {
    const lines = [
      'socket._handle.readStop()',
      "import { x } from '@grpc/grpc-js/build/src/server.js'",
      "setFlagsFromString('--x')",
      'socket.push = () => true',
    ]
    const found = bannedText(plant({ 'src/gateway/a.ts': lines.join('\n') }), SHORTCUTS)
    assert.deepEqual(
      places(found).sort(),
      [1, 2, 3, 4].map((line) => `src/gateway/a.ts:${line}`),
    )
  })

  it('dates in the prose of pages, but not in code or in the number of a CVE', () => {
    const files = plant({
      'docs/a.md':
        'Decided (2026-12-24).\n```\n2026-12-24\n```\n`2026-01-01` CVE-2026-21717\nSince 29 December.',
      'README.md': 'A node may 5 times fail, since 2020.\nMeasured in March 2026, and on Dec 3, 2026.',
      'src/a.ts': '2026-12-24',
    })
    assert.deepEqual(places(datedPages(files)), ['docs/a.md:1', 'docs/a.md:6', 'README.md:2', 'README.md:2'])
  })

  it('references in code to pages and sections that are gone', () => {
    const files = plant({
      'docs/a.md': '# Back up',
      'src/a.ts': 'see "Back up" in docs/a.md, and docs/a.md',
      'src/b.ts': 'see "Restore" in docs/a.md',
      'src/c.ts': 'see docs/c.md',
    })
    assert.deepEqual(places(missingPages(files)), ['src/b.ts', 'src/c.ts'])
  })

  it('types of the product that are declared again', () => {
    const files = plant({
      'src/a.ts': 'export interface Claim {}\ntype Own = 1',
      'src/protocol/b.ts': 'export class Claim {}',
      'test/a.ts': 'interface Test {}\nenum Own {}',
      'test/b.ts': 'interface Test {}',
    })
    assert.deepEqual(places(repeatedTypes(files)), ['Claim', 'Own'])
  })

  it('faults without a test, and links that lead nowhere', () => {
    const titles = Array.from({ length: 31 }, (_, k) => `it('survives (fault ${k + 1})')`).join('\n')
    assert.match(
      untestedFaults(plant({ 'test/a.test.ts': titles })).join(),
      /^no test is named after fault 32;/,
    )
    const text = '# Our `one` Idea\n[ok](docs/) [ok](#our-one-idea) [gone](docs/c.md) `[code](no.md)`'
    assert.match(
      brokenLinks(plant({ 'README.md': text, 'docs/b.md': '' })).join(),
      /^README.md links to docs\/c.md,/,
    )
  })
})
