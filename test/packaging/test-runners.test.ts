// runner: full-only

import assert from 'node:assert/strict'
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { PageProject } from '../support/page-project.js'

const PAGES = ['docs/use/testing.md', 'docs/use/nestjs.md']
const IMPORT = "import { test } from 'node:test'"
const TIMEOUT = '--testTimeout=120000'
const compilerOptions = {
  strict: true,
  module: 'nodenext',
  target: 'es2022',
  types: ['node'],
  skipLibCheck: true,
  experimentalDecorators: true,
  emitDecoratorMetadata: true,
}

/** Compiles the examples with other imports. Resolves with the test files. */
async function compile(project: PageProject, adapt: (text: string) => string): Promise<string[]> {
  for (const [name, text] of project.files) project.write(name, adapt(text))
  project.write('tsconfig.json', JSON.stringify({ compilerOptions }))
  await project.run('tsc')
  return [...project.files.keys()]
    .filter((name) => name.endsWith('.test.ts'))
    .map((name) => name.replace(/ts$/, 'js'))
}

describe('the examples of the test kit and of NestJS', () => {
  it('pass in node:test, with fake timers, and with native add-ons disabled', async () => {
    using project = new PageProject(...PAGES)
    const head = "import { mock, test } from 'node:test'; mock.timers.enable()"
    const tests = await compile(project, (text) => text.replace(IMPORT, head))
    assert.match(await project.run(process.execPath, '--no-addons', '--test', ...tests), /pass 4\n/)
  })

  it('pass in Vitest, with fake timers', async () => {
    using project = new PageProject(...PAGES)
    const head = "import { test, vi } from 'vitest'; vi.useFakeTimers()"
    const tests = await compile(project, (text) => text.replace(IMPORT, head))
    assert.match(await project.run('vitest', 'run', '--no-cache', TIMEOUT, ...tests), /4 passed/)
  })

  it('pass in Jest, as CommonJS and with fake timers', async () => {
    using project = new PageProject(...PAGES)
    cpSync('dist/packages/client', join(project.directory, 'node_modules/lockkeeper-client'), {
      recursive: true,
    })
    project.write('package.json', JSON.stringify({ jest: { fakeTimers: { enableGlobally: true } } }))
    const tests = await compile(project, (text) =>
      text
        .replace(IMPORT, "import { test } from '@jest/globals'")
        .replaceAll("from 'lockkeeper", '$&-client'),
    )
    const jest = ['env', 'NODE_OPTIONS=--experimental-vm-modules', 'jest']
    assert.match(
      await project.run(...jest, '--runInBand', '--cacheDirectory=cache', TIMEOUT, ...tests),
      /4 passed/,
    )
  })
})
