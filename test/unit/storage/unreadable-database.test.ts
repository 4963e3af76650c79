import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { promisify } from 'node:util'
import { Level } from 'level'

const ERRORS = new URL('../../../src/storage/files/errors.js', import.meta.url).href
const LEVEL = import.meta.resolve('level')

it('a process without a free file descriptor does not report an intact disk as damaged', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'unreadable-'))
  try {
    const level = new Level(directory)
    await level.put('k', 'v')
    await level.close()
    // Opening it again moves the value into a table, whose file is opened when it is read.
    const again = new Level(directory)
    await again.open()
    await again.close()
    const script = `
      import { openSync } from 'node:fs'
      import { Level } from ${JSON.stringify(LEVEL)}
      import { isUnreadable } from ${JSON.stringify(ERRORS)}
      const level = new Level(${JSON.stringify(directory)})
      await level.open()
      try {
        for (;;) openSync('/dev/null')
      } catch {}
      await level.get('k').catch((error) => console.log(String(error.cause ?? error), isUnreadable(error)))
      process.exit()`
    const limited = 'ulimit -n 256 && exec "$0" --input-type=module -e "$1"'
    const { stdout } = await promisify(execFile)('sh', ['-c', limited, process.execPath, script])
    assert.match(stdout, /Too many open files.* false\n$/)
  } finally {
    await rm(directory, { recursive: true })
  }
})
