import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { Program } from '../../support/harness/program.js'

const SUITE = fileURLToPath(new URL('./in-namespace.js', import.meta.url))
/** With these options, libc waits for a silent server for minutes. */
const SET_UP = `set -e
  ip link set lo up
  file=$(mktemp)
  trap 'rm -f "$file"' EXIT
  printf 'nameserver 127.0.0.1\\nsearch example.test\\noptions timeout:30 attempts:5\\n' >"$file"
  mount --bind "$file" /etc/resolv.conf
  rm "$file"
  unset NODE_TEST_CONTEXT
  exec "$@"`
const IN_NAMESPACE = ['--map-root-user', '--mount', '--net', 'sh', '-c', SET_UP, 'sh']

const skip =
  spawnSync('unshare', [...IN_NAMESPACE, 'true']).status !== 0 &&
  'needs unshare, ip, and the right to make namespaces'

test('nodes and clients find each other by name, in a network with its own DNS server', {
  skip,
}, async () => {
  await using suite = new Program('unshare', [
    ...IN_NAMESPACE,
    process.execPath,
    '--test-reporter=spec',
    SUITE,
  ])
  const { code, stdout, stderr } = await suite.ended(240_000)
  assert.equal(code, 0, stdout + stderr)
})
