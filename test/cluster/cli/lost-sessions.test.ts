import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { TcpProxy } from '../../../scripts/cluster/tcp-proxy.js'
import { EXIT } from '../../../src/cli/exit-codes.js'
import { ProxiedNode } from '../../clients/proxied-node.js'
import { fullTest } from '../../support/full-run.js'
import { Cli, runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'

const SOON_MS = 60_000

describe('after a lost session', { timeout: 300_000 }, () => {
  const node = new ProxiedNode()

  /** Waits for a waiter or a member that is newer than the claim with this id. */
  const claimAfter = (name: string, id = 0) =>
    eventually(`${name} has a claim after ${id}`, SOON_MS, async () => {
      const { waiters, members } = await node.other.get(name)
      return [...waiters, ...members].find((claim) => claim.id > id)
    })

  /** Ends the session of the claim, and waits for its successor. */
  async function loseAndReturn(name: string) {
    const { id, sessionId } = await claimAfter(name)
    assert.equal((await runCli(['end-session', `${sessionId}`, '--connect', node.address])).code, 0)
    return await claimAfter(name, id)
  }

  const start = (line: string, script: string, address = node.address): Cli =>
    new Cli([...line.split(' '), '--connect', address, '--', 'sh', '-c', script])

  const WAITERS = [
    'lock a',
    'once b --wait 5m --fingerprint f',
    'elect c me --wait 5m',
    'elect d me --check true',
  ]
  for (const [k, line] of WAITERS.entries())
    (k < 2 ? it : fullTest)(`"${line}" queues again, and runs its command once`, async () => {
      const name = line.split(' ')[1]!
      const [begun, end] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
      const work = async (): Promise<void> => {
        begun.resolve()
        await end.promise
        throw new Error('the work is left to the next caller')
      }
      const holding = line.startsWith('once')
        ? node.other.once(name, work, { ttl: '1h', strict: false })
        : node.other.withLock(name, work)
      await begun.promise
      await using cli = start(line, 'echo ran')
      await loseAndReturn(name)
      end.resolve()
      await assert.rejects(holding, /left to the next/)
      const { code, stdout, stderr } = await cli.ended()
      assert.deepEqual([code, stdout], [0, 'ran\n'], stderr)
      assert.equal(stderr.includes('queueing again'), !line.includes('--wait'), stderr)
    })

  it('group join joins again, while its command goes on', async () => {
    await using cli = start('group join workers --data host-a', 'echo in; exec sleep 600')
    await cli.line(/^in$/)
    assert.equal((await loseAndReturn('workers')).data, 'host-a')
    await eventually(
      'it says so',
      SOON_MS,
      () => /was lost.*joined "workers" again/s.exec(cli.stderr) ?? undefined,
    )
    cli.signal('SIGTERM')
    const { code, stdout } = await cli.ended()
    assert.deepEqual([code, stdout], [143, 'in\n'])
    assert.equal((await node.other.get('workers')).memberCount, 0)
  })

  fullTest('a waiter and a member outlast an outage, and a wait still ends at its limit', async () => {
    await using proxy = await TcpProxy.listen(node.address)
    await using held = await node.other.lock(['long', 'short'])
    await using patient = start('lock long --ttl 3s', 'echo ran', proxy.address)
    await using member = start('group join team --ttl 3s', 'echo in; exec sleep 600', proxy.address)
    await using hasty = start('lock short --ttl 3s --wait 12s', 'echo ran', proxy.address)
    const [waiter, joined] = await Promise.all([claimAfter('long'), claimAfter('team'), claimAfter('short')])
    await member.line(/^in$/)
    proxy.refuse()
    const { code, stdout, stderr } = await hasty.ended()
    assert.deepEqual([code, stdout], [EXIT.unavailable, ''], stderr)
    proxy.heal()
    await Promise.all([claimAfter('long', waiter.id), claimAfter('team', joined.id)])
    await held.release()
    assert.equal((await patient.ended()).stdout, 'ran\n')
    member.signal('SIGTERM')
    assert.equal((await member.ended()).code, 143)
  })
})
