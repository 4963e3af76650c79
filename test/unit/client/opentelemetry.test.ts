import assert from 'node:assert/strict'
import { it } from 'node:test'
import { context, trace } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import {
  AggregationTemporality,
  InMemoryMetricExporter,
  MeterProvider,
  PeriodicExportingMetricReader,
} from '@opentelemetry/sdk-metrics'
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace'
import { connect } from '../../../src/client/index.js'
import { instrument, traceParent } from '../../../src/client/opentelemetry.js'
import { OneNode, until } from '../service/one-node.js'
import { World } from './peer.js'

it('instrument() reports waits, holds and losses to OpenTelemetry', async () => {
  const spans = new InMemorySpanExporter()
  const tracer = new TracerProvider({
    spanProcessors: [new SimpleSpanProcessor({ exporter: spans })],
  }).getTracer('t')
  const exporter = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE)
  const reader = new PeriodicExportingMetricReader({ exporter })
  const meter = new MeterProvider({ readers: [reader] }).getMeter('t')

  const world = new World()
  const keeper = await world.connect()
  instrument(keeper, { meter, tracer })
  const locking = keeper.lock('orders/42')
  await world.clock.pass(1)
  world.link.grant(world.link.last('acquire'), 7)
  const lock = await locking
  const refused = assert.rejects(keeper.lock('b', { ifAvailable: false }))
  await world.clock.pass(1)
  world.link.refuse(world.link.last('acquire'), 'CONFLICT')
  await refused
  // The session is not renewed, and so the lock is lost.
  await world.clock.pass(60_000)
  assert.equal(lock.state, 'lost')

  const ended = spans
    .getFinishedSpans()
    .map(({ name, status, events }) => [name, status.code, events.map((e) => e.name)])
  assert.deepEqual(ended, [
    ['lock acquire', 0, []],
    ['lock acquire', 0, ['exception']],
    ['lock held', 2, ['unsure', 'lost']],
  ])
  await reader.forceFlush()
  const metrics = exporter.getMetrics()[0]!.scopeMetrics[0]!.metrics
  const counts = metrics.map(({ descriptor, dataPoints }) => [
    descriptor.name,
    dataPoints.map(({ value }) => (typeof value === 'number' ? value : (value as { count: number }).count)),
  ])
  assert.deepEqual(counts, [
    ['lockkeeper.lock.wait', [1, 1]],
    ['lockkeeper.lock.hold', [1]],
    ['lockkeeper.lock.lost', [1]],
    ['lockkeeper.session.expires_in', [0]],
  ])
  for (const { dataPoints } of metrics.slice(0, 2)) {
    const { boundaries } = (dataPoints[0]!.value as { buckets: { boundaries: number[] } }).buckets
    assert.deepEqual([boundaries[0], boundaries.at(-1)], [0.001, 3_600])
  }
  await reader.shutdown()
})

it('links the span of a client that waits to that of the holder', async () => {
  const spans = new InMemorySpanExporter()
  const tracer = new TracerProvider({
    spanProcessors: [new SimpleSpanProcessor({ exporter: spans })],
  }).getTracer('t')
  context.setGlobalContextManager(new AsyncLocalStorageContextManager())
  const node = await OneNode.inline()
  await using holder = await connect(node.address, { traceParent })
  await using waiter = await connect(node.address, { traceParent })
  instrument(waiter, { tracer })
  const working = tracer.startSpan('charge the card')
  const held = await context.with(trace.setSpan(context.active(), working), () => holder.lock('orders/42'))
  const waiting = waiter.lock('orders/42')
  await until(async () => (await holder.get('orders/42')).waiters.some(({ elapsedMs }) => elapsedMs > 200))
  await held.release()
  await (await waiting).release()
  const { links } = spans.getFinishedSpans().find(({ name }) => name === 'lock acquire')!
  assert.deepEqual(
    links.map(({ context: { traceId, spanId } }) => ({ traceId, spanId })),
    [{ traceId: working.spanContext().traceId, spanId: working.spanContext().spanId }],
  )
  await Promise.all([holder.close(), waiter.close()])
  await node.stop()
})
