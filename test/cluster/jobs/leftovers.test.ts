import assert from 'node:assert/strict'
import { join } from 'node:path'
import { it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { MAIN, runCli } from '../../support/harness/cli.js'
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

it('once ends the sleep of a stopped watchdog, and waits for a sleep that work follows', async () => {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  for (const [key, script, stdout] of [
    ['watchdog', '(sleep 600; kill $$) & watchdog=$!; sleep 0.2; kill $watchdog; echo sent', 'sent\n'],
    ['later', '(sleep 1; echo late; true) & echo early', 'early\nlate\n'],
  ] as const) {
    const ended = await runCli(['once', key, '--connect', cluster.addresses, '--', 'sh', '-c', script])
    assert.deepEqual([ended.code, ended.stdout, ended.stderr], [0, stdout, ''])
  }
})

it('once fails where the output that it lacks would replace a file', async () => {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  const line = [process.execPath, MAIN, 'once', 'dump', '--connect', cluster.addresses, '--', 'seq', '20000']
  const codes = []
  for (const redirection of ['>"$0"', '>"$0"', '>>"$0"', '>/dev/null']) {
    await using shell = new Program('sh', [
      '-c',
      `"$@" ${redirection}`,
      join(cluster.directory, 'dump'),
      ...line,
    ])
    codes.push((await shell.ended()).code)
  }
  assert.deepEqual(codes, [0, 73, 0, 0])
})
