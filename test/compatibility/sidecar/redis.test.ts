// runner: full-only

import { spawnSync } from 'node:child_process'
import { it } from 'node:test'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { SOON_MS } from '../../cluster/jobs/sidecar-process.js'
import { MAIN } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { Program } from '../../support/harness/program.js'
import { needs } from '../../support/needs.js'
import { blocksOf } from '../../support/pages.js'

it('the hooks of the manual leave one Redis primary after a kill, a freeze, a crash and a restart', {
  skip: needs('redis-server', 'curl'),
}, async (t) => {
  const cluster = await LocalCluster.start({ nodes: 1 })
  t.after(() => cluster.stop())
  const ports = (await freeAddresses(4)).map((address) => address.split(':')[1]!)
  const start = (line: string): Program => {
    const env = { LOCKKEEPER_ADDRESSES: cluster.addresses, NODE: process.execPath, MAIN }
    const program = new Program('sh', ['-c', `exec ${line}`], { env, cwd: cluster.directory })
    t.after(() => program[Symbol.asyncDispose]())
    return program
  }
  // Against the advice of the page, each server starts as a primary, so only the hooks can demote it.
  const serve = (host: number, more = '') =>
    start(`redis-server --bind 127.0.0.1 --port ${ports[host]} --save '' --dbfilename ${host}.rdb ${more}`)
  const { code } = blocksOf('docs/use/sidecar.md', { heading: 'Run hooks' })[0]!
  const elect = (host: number) =>
    start(
      code
        .replace('lockkeeper', '"$NODE" "$MAIN"')
        .replaceAll('8008', ports[2 + host]!)
        .replace('db-a', `db-${host}`)
        .replace('db-b 6379', `127.0.0.1 ${ports[1 - host]}`)
        .replaceAll('redis-cli', `redis-cli -p ${ports[host]}`),
    )
  const roleAt = (port: string): string =>
    String(spawnSync('redis-cli', ['-p', port, 'role']).stdout).split('\n')[0] || 'down'
  const rolesBecome = (roles: string) =>
    eventually(roles, SOON_MS, () => ports.slice(0, 2).map(roleAt).join(' ') === roles || undefined)

  const [server, other] = [serve(0), serve(1)]
  const first = elect(0)
  await first.line(/elected/)
  const second = elect(1)
  await rolesBecome('master slave')
  first.signal('SIGKILL')
  await rolesBecome('slave master')
  elect(0)
  second.signal('SIGSTOP')
  await rolesBecome('master slave')
  second.signal('SIGCONT')
  server.signal('SIGKILL')
  await rolesBecome('down master')
  serve(0)
  await rolesBecome('slave master')
  other.signal('SIGKILL')
  await other.ended()
  serve(1, `--replicaof 127.0.0.1 ${ports[0]}`)
  await rolesBecome('master slave')
})
