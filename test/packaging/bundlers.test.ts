// runner: full-build

import assert from 'node:assert/strict'
import { cpSync, existsSync, mkdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { describe, it } from 'node:test'
import { build } from 'esbuild'
import { freeAddresses } from '../../src/cli/local-cluster/free-ports.js'
import * as guards from '../../src/client/guards/index.js'
import * as client from '../../src/client/index.js'
import { Keeper } from '../../src/client/keeper.js'
import { fullTest } from '../support/full-run.js'
import { Application } from './package-suite.js'

const TOOLS = resolve('test/packaging/tools/node_modules')
const skip = !existsSync(`${TOOLS}/next`) && 'needs "npm install --ignore-scripts" in test/packaging/tools'
const SOURCE = readFileSync('test/packaging/every-call.mjs', 'utf8')
const WORKED = 'every call has worked'

it('the program for bundlers names every function of the client, and every method of a keeper', () => {
  const functions = Object.entries({ ...client, ...guards }).filter(
    ([, each]) => !(each.prototype instanceof Error),
  )
  const methods = Object.getOwnPropertyNames(Keeper.prototype).filter(
    (name) => !['constructor', 'session'].includes(name),
  )
  const names = [...functions.map(([name]) => name), ...methods]
  assert.deepEqual(
    names.filter((name) => !new RegExp(`\\.${name}\\b|'${name}'`).test(SOURCE)),
    [],
  )
})

describe('every call of the client works', () => {
  const app = new Application('lockkeeper-client', 'dist/packages/client', async (app) => {
    await app.run('npm', 'install', '--offline', '--cache=../cache', '--no-audit', `./${app.tarball}`)
    cpSync('node_modules/@opentelemetry/api', join(app.directory, 'node_modules/@opentelemetry/api'), {
      recursive: true,
    })
    app.write('every-call.mjs', SOURCE.replaceAll("from 'lockkeeper", "from 'lockkeeper-client"))
    app.write(
      'main.mjs',
      "import { everyCall } from './every-call.mjs'; everyCall(process.env.ADDRESS).then(console.log)",
    )
  })
  const main = join(app.directory, 'main.mjs')
  const assertWorks = async (file: string) =>
    assert.equal(await app.run(process.execPath, file), `${WORKED}\n`)

  for (const minify of [true, false]) {
    const how = minify ? 'minified' : 'not minified'

    for (const format of ['cjs', 'esm'] as const)
      (minify && format === 'cjs' ? it : fullTest)(`after esbuild, as ${format}, ${how}`, async () => {
        const outfile = join(app.elsewhere, format === 'esm' ? 'esbuild.mjs' : 'esbuild.cjs')
        // In an ES module, the CommonJS build of OpenTelemetry could not load the modules of Node.js.
        const mainFields = format === 'esm' ? ['module', 'main'] : undefined
        await build({
          entryPoints: [main],
          bundle: true,
          minify,
          platform: 'node',
          format,
          outfile,
          mainFields,
        })
        await assertWorks(outfile)
      })

    fullTest(`after webpack, without warnings, ${how}`, { skip }, async () => {
      const output = { path: app.elsewhere }
      const config = {
        entry: main,
        target: 'node',
        mode: 'production',
        output,
        optimization: { minimize: minify },
      }
      const script = `require('${TOOLS}/webpack')(${JSON.stringify(config)}, (error, stats) =>
        console.log(error ?? stats.toString('errors-warnings')))`
      assert.equal(await app.run(process.execPath, '-e', script), 'webpack compiled successfully\n')
      await assertWorks(join(app.elsewhere, 'main.js'))
    })

    // By default, Vite leaves packages out of a server's bundle.
    for (const noExternal of minify ? [true] : [true, undefined])
      fullTest(
        `after the server build of Vite, ${noExternal ? how : 'with its defaults'}`,
        { skip },
        async () => {
          const config = { build: { ssr: 'main.mjs', ...(minify && { minify }) }, ssr: { noExternal } }
          app.write('vite.config.mjs', `export default ${JSON.stringify(config)}`)
          await app.run(`${TOOLS}/.bin/vite`, 'build')
          await assertWorks('dist/main.mjs')
        },
      )
  }

  fullTest('in a route of Next.js, built with its defaults', { skip }, async () => {
    // Turbopack follows no link out of its project.
    await app.run('cp', '-Rn', `${TOOLS}/.`, 'node_modules')
    mkdirSync(join(app.directory, 'app/calls'), { recursive: true })
    app.write(
      'app/calls/route.js',
      `import { everyCall } from '../../every-call.mjs'
      export const POST = async () => new Response(await everyCall(process.env.ADDRESS).catch((error) => error.stack))`,
    )
    const next = 'node_modules/next/dist/bin/next'
    await app.run(process.execPath, next, 'build')
    const [address] = await freeAddresses(1)
    await using server = app.start(
      process.execPath,
      next,
      'start',
      '-H',
      '127.0.0.1',
      '-p',
      address.split(':')[1],
    )
    await server.line(/Ready/)
    assert.equal(await (await fetch(`http://${address}/calls`, { method: 'POST' })).text(), WORKED)
  })
})
