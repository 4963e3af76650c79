import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { describe, it } from 'node:test'
import { runCli } from '../../support/harness/cli.js'
import { DevNode } from '../../support/harness/dev-node.js'

/** Takes the first port that the process has found free, as a test that runs in parallel might. */
const TAKE_A_PORT = `
import { createServer, Server } from 'node:net'
const { close } = Server.prototype
Server.prototype.close = function (done) {
  Server.prototype.close = close
  const { port } = this.address()
  return close.call(this, () => createServer().listen(port, '127.0.0.1', done).unref())
}`

describe('lockkeeper dev --port 0 --temporary', () => {
  it('runs next to another one, prints its addresses, and deletes its data', async () => {
    await using first = new DevNode()
    await using second = new DevNode()
    for (const node of [first, second]) {
      const { clients, admin, data } = await node.ready()
      const { stdout } = await runCli([
        'lock',
        'a',
        '--connect',
        clients,
        '--',
        'printenv',
        'LOCKKEEPER_TOKEN',
      ])
      assert.equal(stdout, '1\n')
      assert.match(await (await fetch(`http://${admin}/metrics`)).text(), /lockkeeper_/)
      assert.ok(existsSync(data))
      node.signal('SIGTERM')
      assert.deepEqual([(await node.ended()).code, existsSync(data)], [0, false])
    }
  })

  it('chooses other ports if one is taken before it listens', async () => {
    await using node = new DevNode({
      NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(TAKE_A_PORT)}`,
    })
    await node.ready()
  })

  it('refuses --data, so that it never deletes a directory of the user', async () => {
    const { code, stderr } = await runCli(['dev', '--temporary', '--data', 'mine'])
    assert.equal(code, 64)
    assert.match(stderr, /--temporary.*--data/)
  })
})
