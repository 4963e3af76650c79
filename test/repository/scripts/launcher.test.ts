import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { it } from 'node:test'

it('serve from the archive names what it drops from NODE_OPTIONS, and other commands say nothing', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'lockkeeper-launcher-'))
  t.after(() => rmSync(folder, { recursive: true }))
  mkdirSync(join(folder, 'runtime'))
  symlinkSync(process.execPath, join(folder, 'runtime/node'))
  symlinkSync(resolve('dist'), join(folder, 'dist'))
  cpSync('scripts/publishing/launcher', join(folder, 'lockkeeper'))
  const stderrOf = (command: string, NODE_OPTIONS: string): string => {
    const options = { env: { ...process.env, NODE_OPTIONS }, encoding: 'utf8' } as const
    const { status, stderr } = spawnSync('sh', [join(folder, 'lockkeeper'), command, '--help'], options)
    assert.equal(status, 0, stderr)
    return stderr
  }
  const mixed = '--require agent%s --enable-source-maps --max-old-space-size=1x'
  assert.match(stderrOf('serve', mixed), /ignoring --require agent%s --max-old-space-size=1x in NODE_OPTIONS/)
  assert.equal(stderrOf('serve', '--enable-source-maps'), '')
  assert.equal(stderrOf('lock', mixed), '')
})
