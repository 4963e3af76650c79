import {
  isSpanContextValid,
  type Link,
  type Meter,
  metrics,
  type ObservableResult,
  SpanStatusCode,
  type Tracer,
  trace,
} from '@opentelemetry/api'
import type { LockState } from './handles/held.js'
import type { Keeper } from './keeper.js'
import type { AcquireEvent } from './work/acquire-listeners.js'

/** By default, the global meter and tracer are used. */
export interface InstrumentOptions {
  readonly meter?: Meter
  readonly tracer?: Tracer
}

const SCOPE = 'lockkeeper'

/**
 * Histogram buckets from 1 ms to an hour, in seconds. The SDK's default buckets are meant for milliseconds.
 */
const SECONDS = {
  unit: 's',
  advice: {
    explicitBucketBoundaries: [
      0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 900, 3600,
    ],
  },
}

/**
 * Returns the active span's `traceparent`. Pass this function as the option `traceParent` of `connect()` to
 * link a waiter's span to the holder's.
 */
export function traceParent(): string | undefined {
  const context = trace.getActiveSpan()?.spanContext()
  if (context === undefined || !isSpanContextValid(context)) return undefined
  return `00-${context.traceId}-${context.spanId}-${context.traceFlags.toString(16).padStart(2, '0')}`
}

function linksTo(blockedBy: string | undefined): Link[] {
  const [, traceId, spanId, flags] =
    /^00-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})$/.exec(blockedBy ?? '') ?? []
  if (traceId === undefined || spanId === undefined) return []
  return [{ context: { traceId, spanId, traceFlags: Number.parseInt(flags!, 16), isRemote: true } }]
}

/**
 * Reports this keeper's claims to OpenTelemetry, with a span for each wait and each hold, and the metrics
 * `lockkeeper.lock.wait`, `lockkeeper.lock.hold`, `lockkeeper.lock.lost` and `lockkeeper.session.expires_in`.
 * Returns a function that stops the reporting.
 */
export function instrument(
  keeper: Pick<Keeper, 'onAcquire' | 'session'>,
  { meter = metrics.getMeter(SCOPE), tracer = trace.getTracer(SCOPE) }: InstrumentOptions = {},
): () => void {
  const wait = meter.createHistogram('lockkeeper.lock.wait', {
    ...SECONDS,
    description: 'Time from the request for a lock until it was granted or refused.',
  })
  const hold = meter.createHistogram('lockkeeper.lock.hold', {
    ...SECONDS,
    description: 'Time for which a lock was held.',
  })
  const lost = meter.createCounter('lockkeeper.lock.lost', { description: 'Locks that were lost.' })
  const margin = meter.createObservableGauge('lockkeeper.session.expires_in', {
    unit: 's',
    description: 'How long the session and its locks last without another renewal.',
  })
  const observe = (result: ObservableResult): void => result.observe(keeper.session.remainingMs / 1_000)
  margin.addCallback(observe)

  const follow = ({ names, held }: AcquireEvent): void => {
    if (held === undefined) return
    const beganMs = Date.now()
    const attributes = { 'lockkeeper.names': [...names], 'lockkeeper.token': held.token }
    const span = tracer.startSpan('lock held', { attributes })
    const changed = (state: LockState): void => {
      span.addEvent(state)
      if (state !== 'lost' && state !== 'released') return
      hold.record((Date.now() - beganMs) / 1_000, { outcome: state })
      if (state === 'lost') {
        lost.add(1)
        span.setStatus({ code: SpanStatusCode.ERROR, message: 'the lock was lost' })
      }
      span.end()
    }
    if (held.state === 'lost') changed('lost')
    else held.onStateChange(changed)
  }
  const stopListening = keeper.onAcquire((event) => {
    const { names, waitedMs, held, error, blockedBy } = event
    const outcome = held === undefined ? 'refused' : 'granted'
    wait.record(waitedMs / 1_000, { outcome })
    const span = tracer.startSpan('lock acquire', {
      startTime: Date.now() - waitedMs,
      attributes: { 'lockkeeper.names': [...names] },
      links: linksTo(blockedBy),
    })
    if (error !== undefined) span.recordException(error instanceof Error ? error : String(error))
    span.end()
    follow(event)
  })
  return () => {
    stopListening()
    margin.removeCallback(observe)
  }
}
