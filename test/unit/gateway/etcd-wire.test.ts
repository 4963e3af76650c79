import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { it } from 'node:test'

it('the generated messages of etcd are what etcd.proto says', (t) => {
  const [source, output] = ['src/gateway/etcd/wire', mkdtempSync(join(tmpdir(), 'lockkeeper-etcd-'))]
  t.after(() => rmSync(output, { recursive: true }))
  execFileSync(resolve('node_modules/.bin/buf'), ['generate', '--output', output], { cwd: source })
  const read = (folder: string): Buffer => readFileSync(join(folder, 'etcd.ts'))
  assert.ok(read(output).equals(read(source)), 'etcd.ts is outdated; run: npm run generate')
})
