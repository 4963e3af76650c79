import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { it } from 'node:test'
import { own } from '../../scripts/build/package/manifest.js'
import { BUNDLED_DEPENDENCIES } from '../../scripts/build/package/programs.js'
import { withLinks } from '../../scripts/build/pages/stamped-files.js'

it('names the bundled dependencies at exactly the versions that are bundled', () => {
  for (const name of BUNDLED_DEPENDENCIES)
    assert.equal(
      own.dependencies[name],
      JSON.parse(readFileSync(`node_modules/${name}/package.json`, 'utf8')).version,
    )
})

it('lets the repository and the tracker follow the home', () => {
  const moved = withLinks({ homepage: 'https://example.org/a/b', bugs: 'elsewhere' })
  assert.deepEqual(
    [moved.repository.url, moved.bugs.url],
    ['git+https://example.org/a/b.git', 'https://example.org/a/b/issues'],
  )
  assert.deepEqual(withLinks({ homepage: '', bugs: 'elsewhere' }), { homepage: '' })
})
