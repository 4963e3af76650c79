import { readFileSync } from 'node:fs'
import type { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import type { NodeProcess } from '../../../src/cli/local-cluster/node-process.js'

/** Makes a node report stalls of its event loop. */
const STALL_WATCH = new URL('./stall-watch.js', import.meta.url).href
const SAMPLE_MS = 100
const KIB_PER_MIB = 1024
const GATEWAY_END = /^(ending the gateway|the gateway has ended)/

/** The effect of a load on a node. Unless they name the gateway, the figures are those of its core. */
export interface NodeFigures {
  readonly node: number
  readonly isRunning: boolean
  /** Of the node's own work in one turn of its event loop. */
  readonly longestTurnMs: number
  /** The part of that turn in which the garbage collector paused the node, by the wall clock. */
  readonly ofWhichCollectorMs: number
  /** Of all threads of the node, during that turn. */
  readonly kernelMs: number
  readonly pageFaults: number
  /** Since the watch began. Without `mappedMaxMiB`. */
  readonly memoryGrewMiB: number
  readonly memoryMaxMiB: number
  /** Resident pages of the program and of LevelDB's tables. They are the page cache, which the kernel takes back when it needs to. */
  readonly mappedMaxMiB: number
  /** All of its resident memory, as the core compares it with the ceiling. */
  readonly gatewayMaxMiB: number
}

interface Resident {
  ownMiB: number
  mappedMiB: number
}

/** Starts the nodes so that they can be watched. */
export async function startWatched(cluster: LocalCluster, env: NodeJS.ProcessEnv): Promise<void> {
  const options = `${env.NODE_OPTIONS ?? ''} --import ${STALL_WATCH}`
  await Promise.all(cluster.nodes.map((node) => node.start({ ...env, NODE_OPTIONS: options })))
}

/** Watches the nodes of a cluster from now on. */
export class NodeWatch {
  readonly #nodes: readonly {
    node: NodeProcess
    from: number
    terms: number
    firstMiB: number
    max: Resident & { gatewayMiB: number }
  }[]
  readonly #timer: NodeJS.Timeout

  constructor(cluster: LocalCluster) {
    this.#nodes = cluster.nodes.map((node) => {
      const max = { ...residentOf(node), gatewayMiB: 0 }
      return {
        node,
        from: Buffer.byteLength(node.output()),
        terms: termsLedBy(node),
        firstMiB: max.ownMiB,
        max,
      }
    })
    this.#timer = setInterval(() => this.#sample(), SAMPLE_MS)
  }

  stop(): NodeFigures[] {
    clearInterval(this.#timer)
    return this.#nodes.map(({ node, from, firstMiB, max }) => ({
      node: node.id,
      isRunning: node.isRunning,
      ...longestTurn(node, from),
      memoryGrewMiB: Math.round(max.ownMiB - firstMiB),
      memoryMaxMiB: Math.round(max.ownMiB),
      mappedMaxMiB: Math.round(max.mappedMiB),
      gatewayMaxMiB: Math.round(max.gatewayMiB),
    }))
  }

  /** How often a node has become leader since this watch began. */
  elections(): number {
    return this.#nodes.reduce((sum, { node, terms }) => sum + termsLedBy(node) - terms, 0)
  }

  /** Why gateways were ended, or have ended, since this watch began. */
  gatewayEnds(): string[] {
    const lines = this.#nodes.flatMap(({ node, from }) => [...linesOf(node, from)])
    return lines.filter(({ msg }) => GATEWAY_END.test(msg)).map(({ reason }) => reason)
  }

  #sample(): void {
    for (const { node, max } of this.#nodes) {
      const { ownMiB, mappedMiB } = residentOf(node)
      max.ownMiB = Math.max(max.ownMiB, ownMiB)
      max.mappedMiB = Math.max(max.mappedMiB, mappedMiB)
      const gateway = residentOf({ pid: gatewayOf(node) })
      max.gatewayMiB = Math.max(max.gatewayMiB, gateway.ownMiB + gateway.mappedMiB)
    }
  }
}

/** A leader logs its status again when the members change. */
function termsLedBy(node: NodeProcess): number {
  const led = [...linesOf(node, 0)].filter(({ msg, role }) => msg === 'status' && role === 'leader')
  return new Set(led.map(({ term }) => term)).size
}

/** The longest turn of its own work, since its output had this length. */
function longestTurn(
  node: NodeProcess,
  from: number,
): Pick<NodeFigures, 'longestTurnMs' | 'ofWhichCollectorMs' | 'kernelMs' | 'pageFaults'> {
  const lines = [...linesOnceReady(node.output(from))]
  let turn = { atMs: 0, ms: 0, ownMs: 0, kernelMs: 0, pageFaults: 0 }
  for (const { stall } of lines) if (stall?.ownMs > turn.ownMs) turn = stall
  let collectorMs = 0
  for (const { collector: pause } of lines) {
    if (pause === undefined) continue
    const endMs = Math.min(pause.atMs + pause.ms, turn.atMs + turn.ms)
    collectorMs += Math.max(0, endMs - Math.max(pause.atMs, turn.atMs))
  }
  return {
    longestTurnMs: Math.round(turn.ownMs),
    ofWhichCollectorMs: Math.round(collectorMs),
    kernelMs: Math.round(turn.kernelMs),
    pageFaults: turn.pageFaults,
  }
}

/** Without the lines from each start of the process until it is ready: it loads its code and state, and serves no client. */
function* linesOnceReady(output: string) {
  let isReady = true
  for (const line of output.split('\n')) {
    const logged = line.startsWith('{') ? JSON.parse(line) : {}
    if (logged.isStarting) isReady = false
    else if (line.includes(' is ready: ')) isReady = true
    else if (isReady) yield logged
  }
}

/** What a node has logged since its output had this length. Lines that are not JSON are skipped. */
function* linesOf(node: NodeProcess, from: number) {
  for (const line of node.output(from).split('\n')) if (line.startsWith('{')) yield JSON.parse(line)
}

/** The process id, on Linux. The gateway is the only child of the core. */
export function gatewayOf({ pid }: NodeProcess): number | undefined {
  try {
    return Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10)
  } catch {
    return undefined
  }
}

/** On Linux; 0 elsewhere, or if the node has ended. */
export function residentOf({ pid }: Pick<NodeProcess, 'pid'>): Resident {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8')
    const mibOf = (line: RegExp): number => Number(line.exec(status)?.[1] ?? 0) / KIB_PER_MIB
    return { ownMiB: mibOf(/RssAnon:\s+(\d+) kB/), mappedMiB: mibOf(/RssFile:\s+(\d+) kB/) }
  } catch {
    return { ownMiB: 0, mappedMiB: 0 }
  }
}
