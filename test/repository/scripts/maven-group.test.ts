import assert from 'node:assert/strict'
import { it } from 'node:test'
import { mavenGroupOf } from '../../../scripts/build/package/maven-group.js'

it('the group id of the jars follows the home of the project', () => {
  const groups = {
    '': 'lockkeeper',
    'https://github.com/OWNER/lockkeeper': 'io.github.owner',
    'https://git.example.test/~team/tools/lockkeeper/': 'test.example.git.team.tools',
    'https://example.test/lockkeeper': 'test.example',
  }
  assert.deepEqual(Object.keys(groups).map(mavenGroupOf), Object.values(groups))
})
