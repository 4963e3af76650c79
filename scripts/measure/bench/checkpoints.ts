import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import type { NodeProcess } from '../../../src/cli/local-cluster/node-process.js'
import type { CycleTimeline, Span } from './timeline.js'

/** A period in which the event loop was blocked. */
interface Stall extends Span {
  /** The part in which the thread of the node itself had a processor. */
  readonly ownMs: number
}

/** What the log of a node tells about the measured period. */
interface NodeReport {
  readonly node: NodeProcess
  readonly checkpoints: readonly (Span & { readonly changes: number })[]
  readonly stalls: readonly Stall[]
  readonly collector: Collections
}

/** The garbage collections of a node. */
interface Collections {
  readonly pauses: readonly Span[]
  /**
   * From the start of marking to the pause that ends it. Meanwhile, steps of marking run in turns of the event loop.
   */
  readonly markings: readonly Span[]
}

/**
 * Shows how checkpoints affect the event loops of the nodes and the rate of cycles. The nodes must run with
 * stall-watch.ts, and with the log level 'debug'.
 */
export async function checkpointTables(cluster: LocalCluster, done: CycleTimeline) {
  const leader = await cluster.leader()
  const { span } = done
  const logs = cluster.nodes.map((node) => readLog(node, span))
  const all = union(logs.flatMap(({ checkpoints }) => checkpoints).map((each) => clipped(each, span)))
  return {
    nodes: logs.map((each) => nodeRow(each, each.node === leader)),
    checkpoints: all.length === 0 ? [] : [cyclesRow(done, all)],
  }
}

/**
 * `blocked` is the time in which the node itself was working; `late` includes the time in which it had no processor.
 * For the turn that was blocked the longest, the last two columns show the pauses of the garbage collector and whether
 * it was marking.
 */
function nodeRow({ node, checkpoints, stalls, collector }: NodeReport, leads: boolean) {
  const during = stalls.filter((stall) => checkpoints.some((checkpoint) => overlap(stall, checkpoint)))
  const outside = stalls.filter((stall) => !during.includes(stall))
  const worst = [...stalls].sort((a, b) => b.ownMs - a.ownMs)[0]
  return {
    node: `${node.id}${leads ? ' (leader)' : ''}`,
    checkpoints: checkpoints.length,
    recordsMax: greatest(checkpoints.map(({ changes }) => changes)),
    checkpointMsMax: greatest(checkpoints.map(length)),
    blockedMsMaxDuring: greatest(during.map(({ ownMs }) => ownMs)),
    blockedMsMaxOutside: greatest(outside.map(({ ownMs }) => ownMs)),
    lateMsMaxDuring: greatest(during.map(length)),
    lateMsMaxOutside: greatest(outside.map(length)),
    gcMsInMax: worst === undefined ? 0 : rounded(sum(collector.pauses.map((pause) => shared(pause, worst)))),
    markingInMax: worst !== undefined && collector.markings.some((marking) => overlap(marking, worst)),
  }
}

/** `During`: while any of the nodes writes a checkpoint. */
function cyclesRow(done: CycleTimeline, checkpoints: readonly Span[]) {
  const inside = sum(checkpoints.map((checkpoint) => done.count(checkpoint)))
  const duringMs = sum(checkpoints.map(length))
  const outsideMs = length(done.span) - duringMs
  const during = (inside / duringMs) * 1_000
  const outside = ((done.count() - inside) / outsideMs) * 1_000
  return {
    secondsDuring: rounded(duringMs / 1_000),
    secondsOutside: rounded(outsideMs / 1_000),
    cyclesPerSecondDuring: Math.round(during),
    cyclesPerSecondOutside: Math.round(outside),
    ratio: Number((during / outside).toFixed(2)),
  }
}

function readLog(node: NodeProcess, span: Span): NodeReport {
  const checkpoints: (Span & { changes: number })[] = []
  const stalls: Stall[] = []
  const pauses: Span[] = []
  const markings: Span[] = []
  let markingFromMs: number | undefined
  for (const line of node.output().split('\n')) {
    if (!line.startsWith('{')) continue
    const { stall, collector, msg, time, ms, changes } = JSON.parse(line)
    if (stall !== undefined)
      stalls.push({ fromMs: stall.atMs, toMs: stall.atMs + stall.ms, ownMs: stall.ownMs })
    if (collector !== undefined) {
      const fromMs = collector.atMs
      pauses.push({ fromMs, toMs: fromMs + collector.ms })
      if (collector.isMarking) markingFromMs = fromMs
      if (collector.isMajor && markingFromMs !== undefined) {
        markings.push({ fromMs: markingFromMs, toMs: fromMs })
        markingFromMs = undefined
      }
    }
    if (msg !== 'checkpoint written') continue
    const toMs = Date.parse(time)
    checkpoints.push({ fromMs: toMs - ms, toMs, changes })
  }
  const isIn = (other: Span): boolean => overlap(other, span)
  const collector = { pauses, markings }
  return { node, checkpoints: checkpoints.filter(isIn), stalls: stalls.filter(isIn), collector }
}

function union(spans: readonly Span[]): Span[] {
  const merged: Span[] = []
  for (const span of [...spans].sort((a, b) => a.fromMs - b.fromMs)) {
    const last = merged.at(-1)
    if (last === undefined || last.toMs < span.fromMs) merged.push(span)
    else merged[merged.length - 1] = { fromMs: last.fromMs, toMs: Math.max(last.toMs, span.toMs) }
  }
  return merged
}

function clipped({ fromMs, toMs }: Span, span: Span): Span {
  return { fromMs: Math.max(fromMs, span.fromMs), toMs: Math.min(toMs, span.toMs) }
}

function overlap(a: Span, b: Span): boolean {
  return a.fromMs <= b.toMs && b.fromMs <= a.toMs
}

/** The length of the period that both have in common. */
function shared(a: Span, b: Span): number {
  return Math.max(0, Math.min(a.toMs, b.toMs) - Math.max(a.fromMs, b.fromMs))
}

function greatest(numbers: readonly number[]): number {
  return rounded(numbers.reduce((max, each) => Math.max(max, each), 0))
}

function length({ fromMs, toMs }: Span): number {
  return toMs - fromMs
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0)
}

function rounded(value: number): number {
  return Number(value.toFixed(1))
}
