import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { it } from 'node:test'

it('looks for programs in each folder into which a script installs them', () => {
  const env = { PATH: '/usr/bin:/bin' }
  const path = execFileSync('bash', ['-c', 'source scripts/tools; echo "$PATH:"'], { env, encoding: 'utf8' })
  for (const script of ['scripts/release', 'scripts/tools', 'clients/tools']) {
    const installs = [...readFileSync(script, 'utf8').matchAll(/has [\w -]+ \|\| provide from_conda (\S+)/g)]
    assert.ok(installs.length > 0, script)
    for (const [line, folder] of installs) assert.ok(path.includes(`/.cache/${folder}/bin:`), line)
  }
})
