import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, describe, it } from 'node:test'
import { parse } from 'yaml'
import { Program } from '../../support/harness/program.js'
import { needs, needsNamespaces } from '../../support/needs.js'
import { blocksOf } from '../../support/pages.js'
import { LOCKKEEPER } from '../../unit/cli/terminal.js'

const SET_UP = `
  lockkeeper() { ${LOCKKEEPER} "$@"; }
  ip link set lo up && ip address add 192.0.2.1/24 dev lo
  printf '192.0.2.1 lockkeeper\\n127.0.1.1 node-1\\n192.0.2.2 node-2\\n' >hosts && mount --bind hosts /etc/hosts`

describe('in a network of its own', { skip: needsNamespaces() || needs('ip') }, () => {
  const cwd = mkdtempSync(join(tmpdir(), 'lockkeeper-first-steps-'))
  after(() => rmSync(cwd, { recursive: true }))
  const start = (script: string, env = {}) =>
    new Program(
      'unshare',
      ['--net', '--mount', '--pid', '--mount-proc', '--kill-child', 'bash', '-ec', `${SET_UP}\n${script}`],
      { cwd, env: { ...env, TMPDIR: cwd } },
    )

  it('the dev node of the manual warns, is healthy, and serves clients at the name of its service', async () => {
    const [compose] = blocksOf('docs/use/testing.md', { heading: 'As a service in compose and in CI' })
    const { lockkeeper, tests } = parse(compose!.code).services
    const script = `
      lockkeeper ${lockkeeper.command.join(' ')} &
      until ${lockkeeper.healthcheck.test.slice(1).join(' ')}; do sleep 0.2; done
      lockkeeper lock a -- echo only me
      exec 3<>/dev/tcp/lockkeeper/7401 && printf 'PING\\r\\n' >&3 && head -n 1 <&3`
    await using shell = start(script, tests.environment)
    const { stdout, stderr } = await shell.ended(60_000)
    assert.match(stdout, /only me\n\+PONG/, stderr)
    assert.match(stderr, /warning: .*anybody who reaches it at 0\.0\.0\.0/)
  })

  it('a node says that only its own name resolves to loopback', async () => {
    const nodes = [1, 2].map((id) => ({
      id,
      peer: `node-${id}:7201`,
      client: `node-${id}:7101`,
      data: `${id}`,
    }))
    const config = JSON.stringify({ cluster: { id: 'a' }, nodes })
    await using node = start(
      `echo '${config}' >a.yaml; lockkeeper serve --config a.yaml --node 1 --insecure 2>&1`,
    )
    assert.match((await node.line(/loopback/)).text, /"node-1:7201".*"127\.0\.1\.1".*listen\.peer/)
    // The node outlives `unshare` for a moment, and writes to the directory until then. Disposing would not wait for that.
    node.signal('SIGKILL')
    await node.ended()
  })
})
