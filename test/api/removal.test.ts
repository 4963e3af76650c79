import assert from 'node:assert/strict'
import { it } from 'node:test'
import { ANONYMOUS } from '../../src/api/client-identity.js'
import { FrontEnd } from '../../src/api/front-end.js'
import type { ServiceContext } from '../../src/api/service-context.js'
import { Machine } from '../../src/machine/machine.js'
import { systemClock } from '../../src/platform/clock.js'
import { WorkQueue } from '../../src/platform/work-queue.js'

it('replies to the call that removed this node before it sends its clients away', async () => {
  const directory = { isMember: true }
  const workQueue = new WorkQueue(systemClock)
  const frontEnd = new FrontEnd({
    clock: systemClock,
    directory,
    replica: { status: { leader: 1 }, machine: new Machine() },
    nodeId: 1,
    workQueue,
  } as unknown as ServiceContext)
  const refused: string[] = []
  const leave = frontEnd.enter({
    principal: ANONYMOUS,
    needsLeader: true,
    refuse: () => refused.push('removal'),
  })
  const sentAway = new Promise<void>((resolve) => {
    frontEnd.enter({
      principal: ANONYMOUS,
      needsLeader: true,
      refuse: () => {
        refused.push('another')
        resolve()
      },
    })
  })
  await new Promise<void>((resolve) => {
    // As when Raft has stepped: the reply takes promises.
    systemClock.soon(() => {
      directory.isMember = false
      frontEnd.onMembers()
      void Promise.resolve().then(leave).then(resolve)
    })
  })
  await sentAway
  assert.deepEqual(refused, ['another'])
})
