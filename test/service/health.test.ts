import assert from 'node:assert/strict'
import { it, type TestContext } from 'node:test'
import {
  type ClientReadableStream,
  credentials,
  loadPackageDefinition,
  type ServiceClientConstructor,
  status,
} from '@grpc/grpc-js'
import { service as healthService } from 'grpc-health-check'
import { pino } from 'pino'
import { freeAddresses } from '../../src/cli/local-cluster/free-ports.js'
import { GrpcPort } from '../../src/platform/port/index.js'
import { WorkQueue } from '../../src/platform/work-queue.js'
import { Health } from '../../src/service/health.js'
import { FakeClock } from '../fake-clock.js'
import { LIMITS } from '../platform/port/test-port.js'
import { until } from './one-node.js'

const WATCHERS = 20

/** Its queue runs only when the test turns the clock. `statuses`: what all watchers have received. */
async function startHealth(t: TestContext) {
  const clock = new FakeClock()
  const queue = new WorkQueue(clock, 0)
  const health = new Health(queue)
  const port = new GrpcPort({
    limits: LIMITS,
    refused: (_, details) => ({ code: status.UNAVAILABLE, details }),
    clock,
    logger: pino({ level: 'silent' }),
    listensFor: 'tests',
  })
  health.addTo(port)
  const [address] = await freeAddresses(1)
  await port.listen(address!)
  const loaded = loadPackageDefinition({ 'grpc.health.v1.Health': healthService }) as never
  const { Health: Client } = (loaded as { grpc: { health: { v1: { Health: ServiceClientConstructor } } } })
    .grpc.health.v1
  const client = new Client(address!, credentials.createInsecure())
  const statuses: string[] = []
  const watch = (service: string): ClientReadableStream<unknown> =>
    client.Watch!({ service })
      .on('data', (response: { status: string }) => statuses.push(response.status))
      .on('error', () => undefined)
  t.after(() => {
    client.close()
    port.close()
  })
  return { clock, queue, health, port, statuses, watch }
}

it('the health service notifies many watchers one after the other, and only of the newest status', async (t) => {
  const { clock, health, statuses, watch } = await startHealth(t)
  for (let k = 0; k < WATCHERS; k++) watch('')
  await until(async () => {
    await clock.nextTurn()
    return statuses.length === WATCHERS
  })

  for (const isServing of [true, false, true, true]) health.setServing(isServing)
  for (let k = 1; k <= WATCHERS; k++) {
    await clock.nextTurn()
    await until(() => statuses.length === WATCHERS + k)
  }
  await clock.pass(1_000)
  watch('unknown')
  await until(() => statuses.length > 2 * WATCHERS)
  assert.equal(statuses.filter((status) => status !== 'SERVICE_UNKNOWN').length, 2 * WATCHERS)
  assert.equal(statuses.at(-1), 'SERVICE_UNKNOWN')
})

it('a watch that has ended leaves no step in the queue', async (t) => {
  const { clock, queue, port, watch } = await startHealth(t)
  const { mock } = t.mock.method(queue, 'add')
  const calls = Array.from({ length: WATCHERS }, () => watch(''))
  await until(() => mock.callCount() === WATCHERS)
  for (const call of calls) call.cancel()
  await until(() => port.figures.calls === 0)
  const step = t.mock.fn(() => false)
  queue.add('other', step)
  await clock.nextTurn()
  assert.equal(step.mock.callCount(), 1, 'the one step of this turn')
})
