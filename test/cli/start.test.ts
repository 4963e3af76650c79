import assert from 'node:assert/strict'
import { test } from 'node:test'
import { build } from 'esbuild'

test('the command line starts with the libraries of the client, and without those of a node', async () => {
  const start = ['errors', 'program'].map((name) => `dist/src/cli/${name}.js`)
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
      if (kind !== 'dynamic-import') loaded.add(path)
  const libraries = [...loaded].filter((path) => !/^(node:|dist\/)/.test(path))
  assert.deepEqual(libraries.sort(), ['@bufbuild/protobuf/wire', '@grpc/grpc-js', 'commander', 'croner'])
})
