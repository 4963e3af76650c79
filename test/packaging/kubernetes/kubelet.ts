import http from 'node:http'
import https from 'node:https'
import { setTimeout as sleep } from 'node:timers/promises'
import type { IContainer, IPod } from 'kubernetes-models/v1'
import { eventually } from '../../support/harness/eventually.js'
import type { Ended, Program } from '../../support/harness/program.js'
import { CORE, type ControlPlane, SOON_MS } from './control-plane.js'
import { PodSandbox } from './sandbox.js'

const POLL_MS = 250
const RUN_MS_MAX = 900_000

interface RunningPod {
  readonly pod: IPod
  readonly name: string
  readonly sandbox: PodSandbox
  program?: Program
  /** Its present process has passed the readiness probe. */
  wasReady: boolean
  isDeleted: boolean
}

/** Does as much of the work of a scheduler and a kubelet as the chart needs: it starts, probes, restarts and stops real processes. */
export class Kubelet implements AsyncDisposable {
  /** What the jobs have printed, and each pod of a node that was stopped, with the number of other nodes that served then. */
  readonly events: string[] = []
  /** The end of the output of each process that has ended, and errors of the API. */
  readonly log: string[] = []
  readonly #plane: ControlPlane
  readonly #directory: string
  /** By uid. */
  readonly #pods = new Map<string, RunningPod>()
  readonly #work: Promise<void>[]
  readonly #down = new Set<string>()
  #isStopped = false

  constructor(plane: ControlPlane, directory: string) {
    this.#plane = plane
    this.#directory = directory
    this.#work = [this.#watch()]
  }

  /** The names of the pods whose nodes serve. */
  get serving(): string[] {
    return [...this.#pods.values()].flatMap(({ name, wasReady }) => (wasReady ? [name] : [])).sort()
  }

  /** As `kubectl exec`, once the node of the pod runs. Rejects unless the command succeeds. */
  async exec(name: string, line: string): Promise<void> {
    const { pod, sandbox } = await eventually(`${name} runs`, SOON_MS, () =>
      [...this.#pods.values()].find(
        (each) => each.name === name && !each.isDeleted && each.program?.lines.length,
      ),
    )
    await using program = await sandbox.exec(pod.spec!.containers[0]!, line.split(' '))
    const { code, stderr } = await program.ended(SOON_MS)
    if (code !== 0) throw new Error(`${line} in ${name}: ${stderr}`)
  }

  /** Kills the node in this pod, and keeps it down until the result is called. */
  takeDown(name: string): () => void {
    this.#down.add(name)
    for (const each of this.#pods.values()) if (each.name === name) each.program?.signal('SIGKILL')
    return () => void this.#down.delete(name)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true
    await this.#work[0]
    for (const each of this.#pods.values()) each.isDeleted = true
    await Promise.all(this.#work)
  }

  async #watch(): Promise<void> {
    for (; !this.#isStopped; await sleep(POLL_MS)) {
      const list = await this.#plane.call('GET', `${CORE}/pods`).catch((error) => this.#note(error))
      if (list === undefined) continue
      const pods: IPod[] = list.items.filter(({ metadata }: IPod) => !metadata!.deletionTimestamp)
      for (const [uid, running] of this.#pods)
        running.isDeleted ||= pods.every(({ metadata }) => metadata!.uid !== uid)
      for (const pod of pods.filter(({ metadata }) => !this.#pods.has(metadata!.uid!))) {
        const sandbox = new PodSandbox(this.#plane, pod, this.#directory)
        const running = { pod, name: pod.metadata!.name!, sandbox, wasReady: false, isDeleted: false }
        this.#pods.set(pod.metadata!.uid!, running)
        this.#work.push(this.#keepRunning(running))
      }
    }
  }

  async #keepRunning(running: RunningPod): Promise<void> {
    const { pod, name } = running
    for (let isDone = false; !running.isDeleted; await sleep(POLL_MS))
      if (!isDone && !this.#down.has(name))
        isDone = (await this.#run(running).catch((error) => this.#note(error))) ?? false
    const options = { gracePeriodSeconds: 0, preconditions: { uid: pod.metadata!.uid } }
    await this.#plane.call('DELETE', `${CORE}/pods/${name}`, options).catch(() => undefined)
  }

  /** Resolves with true if the pod is not to be started again. */
  async #run(running: RunningPod): Promise<boolean> {
    const { name, pod, sandbox } = running
    const { initContainers = [], containers, restartPolicy, nodeName } = pod.spec!
    await sandbox.checkClaims()
    if (nodeName === undefined) {
      await this.#plane.call('POST', `${CORE}/pods/${name}/binding`, {
        metadata: { name },
        target: { name: 'test' },
      })
      pod.spec!.nodeName = 'test'
    }
    for (const container of initContainers)
      if ((await this.#runContainer(running, container)).code !== 0) return false
    const { code, stdout, stderr } = await this.#runContainer(running, containers[0]!)
    if (restartPolicy !== 'Never') return false
    this.events.push(...`${stdout}${code === 0 ? '' : stderr}`.trim().split('\n'))
    await this.#report(running, { phase: code === 0 ? 'Succeeded' : 'Failed' })
    return true
  }

  async #runContainer(running: RunningPod, container: IContainer): Promise<Ended> {
    const program = await running.sandbox.start(container)
    running.program = program
    let hasEnded = false
    const ended = program.ended(RUN_MS_MAX).finally(() => {
      hasEnded = true
    })
    for (let polls = 0, isReady = false; !hasEnded && !running.isDeleted; await sleep(POLL_MS)) {
      const isDue = container.readinessProbe !== undefined && polls++ % (isReady ? 20 : 2) === 0
      if (!isDue || isReady === (await probe(running.sandbox.ip, container))) continue
      isReady = !isReady
      running.wasReady ||= isReady
      await this.#reportReady(running, isReady)
    }
    if (running.isDeleted && running.wasReady)
      this.events.push(`stopped ${running.name} next to ${this.serving.length - 1}`)
    running.wasReady = false
    program.signal('SIGTERM')
    if (container.readinessProbe !== undefined) await this.#reportReady(running, false)
    const graceMs = running.pod.spec!.terminationGracePeriodSeconds! * 1_000
    const kill = setTimeout(() => program.signal('SIGKILL'), graceMs)
    const result = await ended.finally(() => clearTimeout(kill))
    this.log.push(
      `${running.name}, exit code ${result.code}:\n${result.stdout}${result.stderr.slice(-3_000)}`,
    )
    return result
  }

  #reportReady(running: RunningPod, isReady: boolean): Promise<void> {
    const lastTransitionTime = new Date().toISOString()
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime }]
    return this.#report(running, { phase: 'Running', conditions })
  }

  async #report({ name, pod }: RunningPod, status: object): Promise<void> {
    const patch = { metadata: { uid: pod.metadata!.uid }, status }
    await this.#plane.call('PATCH', `${CORE}/pods/${name}/status`, patch).catch((error) => this.#note(error))
  }

  #note(error: unknown): undefined {
    if (this.log.at(-1) !== String(error)) this.log.push(String(error))
  }
}

/** A kubelet does not verify the certificate either. */
function probe(host: string, { readinessProbe, ports }: IContainer): Promise<boolean> {
  const { path, port: name, scheme } = readinessProbe!.httpGet!
  const { get } = scheme === 'HTTP' ? http : https
  const port = ports!.find((each) => each.name === name)!.containerPort
  const signal = AbortSignal.timeout(readinessProbe!.timeoutSeconds! * 1_000)
  return new Promise((resolve) =>
    get({ host, port, path, signal, rejectUnauthorized: false }, (response) =>
      resolve(response.on('error', () => undefined).resume().statusCode === 200),
    ).on('error', () => resolve(false)),
  )
}
