import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { emptyFolder, NO_TOOLS, shell } from './tools.js'

const BENCH = '../scripts/measure/bench/peers/drivers'
const CHECKS = [
  'cmp ../LICENSE python/LICENSE',
  `ruff check --config ruff.toml . ${BENCH}`,
  `ruff format --diff --config ruff.toml . ${BENCH}`,
  `mypy --config-file python/pyproject.toml python/src ${BENCH}/*.py`,
  `diff /dev/null <(gofmt -d . ${BENCH} 2>&1)`,
  'cd conformance; go vet . lockkeeper/...',
  'MYPYPATH=python/src PYTHONPATH= mypy --config-file examples/mypy.ini examples',
  'cd examples/service; go vet . lockkeeper/pgxguard',
  'cd examples/service; staticcheck . lockkeeper/pgxguard',
  'go vet go/clock_other.go',
  'cd conformance; staticcheck . lockkeeper/...',
  `cd conformance; for check in 'go vet' staticcheck; do $check ../${BENCH}/lockkeeper.go; done`,
]

describe('the sources of the Python and Go clients', { skip: NO_TOOLS }, () => {
  for (const check of CHECKS) it(`pass: ${check}`, async () => void (await shell(check)))

  it('have the messages of the contract', async () => {
    const compare =
      './generate "$new"; cd "$new"; find . -type f | while read -r f; do cmp -s "$f" "$OLDPWD/$f" && echo same || echo "$f"; done'
    assert.equal(
      await shell(compare, { new: emptyFolder() }),
      'same\n'.repeat(3),
      'they are out of date; run clients/generate',
    )
  })
})
