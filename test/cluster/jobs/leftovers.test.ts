import assert from 'node:assert/strict'
import { it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { MAIN } from '../../support/harness/cli.js'
import { Program } from '../../support/harness/program.js'
import { needs, needsLinux } from '../../support/needs.js'

/** Like the first process of a container, this adopts orphans (36 is PR_SET_CHILD_SUBREAPER). It prints them after its command. */
const FIRST_PROCESS = `
import ctypes, os, subprocess, sys
assert ctypes.CDLL(None).prctl(36, 1, 0, 0, 0) == 0
subprocess.run(sys.argv[1:], check=True)
print(open(f'/proc/self/task/{os.getpid()}/children').read().split())`

it('a wrapper that exits leaves no zombie to the first process', {
  skip: needsLinux('/proc') || needs('python3'),
}, async () => {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  for (const line of ['lock a', 'once b', 'lock c --on-lost true', 'elect d me']) {
    const args = [...line.split(' '), '--connect', cluster.addresses, '--', 'true']
    await using first = new Program('python3', ['-c', FIRST_PROCESS, process.execPath, MAIN, ...args])
    const { stdout, stderr } = await first.ended()
    assert.equal(stdout, '[]\n', `${line}: ${stderr}`)
  }
})
