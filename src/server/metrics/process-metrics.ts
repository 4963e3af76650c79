import { statSync } from 'node:fs'
import { type ELDHistogram, monitorEventLoopDelay } from 'node:perf_hooks'
import { collectDefaultMetrics, type Registry } from '@prometheus-io/client'
import type { PortFigures } from '../../platform/gateway-control.js'
import { nodeStderr } from '../../platform/log/log-output.js'
import { addMetric, type MetricSpec } from './metric.js'

/** The figures of the process around a node: its ports, gateway and certificates. */
export interface ProcessFigures {
  /** This is undefined until the port listens. */
  readonly clientPort: PortFigures | undefined
  readonly peerPort: PortFigures | undefined
  readonly descriptorsMax: number
  readonly gateway: { readonly residentBytes: number; readonly restarts: number }
  /**
   * The earliest expiry in this node's certificate chains, authorities included, in ms since 1970; 0 without
   * TLS.
   */
  readonly certificateExpiresMs: number
}

const PORT_METRICS: readonly (readonly [name: string, key: keyof PortFigures, help: string])[] = [
  ['connections', 'connections', 'Open connections.'],
  ['connections_max', 'connectionsMax', 'Connections that this port accepts.'],
  [
    'calls',
    'calls',
    'Calls in progress, with open streams. Sessions of the native protocol are not counted.',
  ],
  ['calls_max', 'callsMax', 'Calls that this port accepts at the same time.'],
  ['buffered_bytes', 'bufferedBytes', 'Received and not processed, or not accepted by the receiver.'],
  ['connections_refused_total', 'connectionsRefused', 'Connections that were not accepted.'],
  ['connections_closed_total', 'connectionsClosed', 'Connections that exceeded a limit.'],
  ['calls_refused_total', 'callsRefused', 'Calls that exceeded a limit.'],
]

/** These default metrics are removed, because each walks all connections in one turn of the event loop. */
const SLOW_METRICS = ['handles', 'handles_total', 'resources', 'resources_total'].map(
  (name) => `nodejs_active_${name}`,
)
/** These default metrics are removed, because their sampling would wake an idle node ten times a second. */
const SAMPLED_METRICS = ['summary', 'histogram'].map((kind) => `nodejs_eventloop_utilization_${kind}`)

const NEVER_MS = 2 ** 31 - 1
const lagOf = (nanoseconds: number): number => nanoseconds / 1e9 || 0
const LAG_FIGURES: Readonly<Record<string, (samples: ELDHistogram) => number>> = {
  min: ({ count, min }) => (count === 0 ? 0 : lagOf(min)),
  max: ({ max }) => lagOf(max),
  mean: ({ mean }) => lagOf(mean),
  stddev: ({ stddev }) => lagOf(stddev),
  p50: (samples) => lagOf(samples.percentile(50)),
  p90: (samples) => lagOf(samples.percentile(90)),
  // This figure is read last in a scrape, so it resets the samples.
  p99: (samples) => {
    const lag = lagOf(samples.percentile(99))
    samples.reset()
    return lag
  },
}

const OPEN_DESCRIPTORS = 'process_open_fds'

/**
 * Adds the metrics of Node.js (event loop, heap, garbage collection, descriptors), and those of the ports.
 */
export function addProcessMetrics(registry: Registry, figures: () => ProcessFigures): void {
  collectDefaultMetrics({
    register: registry,
    eventLoopMonitoringPrecision: NEVER_MS,
    eventLoopUtilizationTimeout: NEVER_MS,
  })
  sampleEachTurn(registry)
  for (const name of [...SLOW_METRICS, ...SAMPLED_METRICS]) registry.removeSingleMetric(name)
  countDescriptorsWithoutListing(registry)
  // This gauge is removed, because only the name of a counter may end in `_total`.
  registry.removeSingleMetric('nodejs_active_requests_total')
  for (const metric of [...portMetrics(figures), ...otherMetrics(figures)]) addMetric(registry, metric)
}

/**
 * Samples the event loop's delay on each iteration, without a timer. The library's timer would wake an idle
 * node a hundred times a second.
 */
function sampleEachTurn(registry: Registry): void {
  const samples = monitorEventLoopDelay({ samplePerIteration: true })
  samples.enable()
  for (const [figure, read] of Object.entries(LAG_FIGURES)) {
    const name = `nodejs_eventloop_lag_${figure}_seconds`
    registry.removeSingleMetric(name)
    addMetric(registry, {
      name,
      help: `Delay of the event loop since the last scrape: ${figure}.`,
      read: () => read(samples),
    })
  }
}

/**
 * Counts open descriptors by the size of /proc/self/fd (Linux 6.2 and later). The library lists them, which
 * takes 40 ms with 8,000 connections.
 */
function countDescriptorsWithoutListing(registry: Registry): void {
  const read = (): number => statSync('/proc/self/fd', { throwIfNoEntry: false })?.size ?? 0
  if (read() === 0) return
  registry.removeSingleMetric(OPEN_DESCRIPTORS)
  addMetric(registry, { name: OPEN_DESCRIPTORS, help: 'Number of open file descriptors.', read })
}

function portMetrics(figures: () => ProcessFigures): readonly MetricSpec[] {
  return PORT_METRICS.map(([name, key, help]) => ({
    name: `lockkeeper_port_${name}`,
    help,
    labelNames: ['port'],
    read: () => {
      const { clientPort, peerPort } = figures()
      const ports = Object.entries({ clients: clientPort, peers: peerPort })
      return ports.flatMap(([port, of]) => (of === undefined ? [] : [[{ port }, of[key] ?? 0] as const]))
    },
  }))
}

function otherMetrics(figures: () => ProcessFigures): readonly MetricSpec[] {
  return [
    {
      name: 'lockkeeper_gateway_resident_memory_bytes',
      help: 'Resident memory of the gateway process. The metrics that begin with process_ and nodejs_ are those of the core.',
      read: () => figures().gateway.residentBytes,
    },
    {
      name: 'lockkeeper_gateway_restarts_total',
      help: 'Restarts of the gateway, because it ended, hung, or took too much memory.',
      read: () => figures().gateway.restarts,
    },
    {
      name: 'lockkeeper_gateway_connections_refused_total',
      help: 'Connections of clients that were refused, because connections fill the memory of the gateway.',
      read: () => figures().clientPort?.connectionsRefusedForMemory ?? 0,
    },
    {
      name: 'lockkeeper_stderr_dropped_lines_total',
      help: 'Log lines that were dropped, because stderr could not be written or its reader was stuck.',
      read: () => nodeStderr.droppedLines,
    },
    {
      name: 'lockkeeper_descriptors_max',
      help: 'Files and sockets that the process may have open.',
      read: () => figures().descriptorsMax,
    },
    {
      name: 'lockkeeper_certificate_expiry_timestamp_seconds',
      help: 'When the first certificate of this node expires, in seconds since 1970; 0 without TLS.',
      read: () => figures().certificateExpiresMs / 1_000,
    },
  ]
}
