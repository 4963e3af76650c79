import assert from 'node:assert/strict'
import { test } from 'node:test'
import { build } from 'esbuild'

/** The libraries that these files of `src` import, directly or not. Dynamic imports count only for paths that match `later`. */
async function librariesOf(names: readonly string[], later = /^$/): Promise<string[]> {
  const start = names.map((name) => `dist/src/${name}.js`)
  const { metafile } = await build({
    entryPoints: start,
    outdir: 'unused',
    write: false,
    bundle: true,
    metafile: true,
    platform: 'node',
    packages: 'external',
    format: 'esm',
  })
  const loaded = new Set(start)
  for (const file of loaded)
    for (const { path, kind } of metafile.inputs[file]?.imports ?? [])
      if (kind !== 'dynamic-import' || later.test(path)) loaded.add(path)
  return [...loaded].filter((path) => !/^(node:|dist\/)/.test(path)).sort()
}

test('the command line starts with the libraries of the client, and without those of a node', async () => {
  const libraries = await librariesOf(['cli/errors', 'cli/program'], /cli\/commands\//)
  assert.deepEqual(libraries, ['@bufbuild/protobuf/wire', 'commander'])
})

test('the client, the guards, the command line and the core of a node load gRPC only to fall back to it', async () => {
  const client = ['client/index', 'client/guards/index', 'client/lifecycle/thread-main']
  const start = [...client, 'cli/start/any-command', 'server/node']
  assert.ok(!(await librariesOf(start, /^(?!.*grpc-transport)/)).includes('@grpc/grpc-js'))
  assert.ok((await librariesOf(client, /./)).includes('@grpc/grpc-js'))
})
