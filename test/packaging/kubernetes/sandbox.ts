import { randomInt } from 'node:crypto'
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import type { IContainer, IPod, IVolume, IVolumeProjection } from 'kubernetes-models/v1'
import { Program } from '../../support/harness/program.js'
import { CORE, type ControlPlane } from './control-plane.js'

type VolumeFiles = Record<string, string>

/** All of 127.0.0.0/8 is loopback, so each pod can have the real ports. Two runs at once get different addresses. */
const SUBNET = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`
const ENTRYPOINT = '/app/scripts/container-start'

export function addressOfPod(ordinal: number | string): string {
  return `${SUBNET}.${ordinal}`
}

/** Takes the place of cluster DNS. */
export function withAddresses(text: string): string {
  return text.replace(/\blockkeeper-(\d)\.lockkeeper-nodes\.default\.svc\.cluster\.local\b/g, `${SUBNET}.$1`)
}

/**
 * Runs the containers of a pod as plain processes. Instead of namespaces, the pod gets a directory and a loopback address, and
 * the paths, host names and wildcard addresses in its commands, variables and files are translated to those.
 */
export class PodSandbox {
  readonly ip: string
  readonly #plane: ControlPlane
  readonly #pod: IPod
  readonly #directory: string
  readonly #root: string

  constructor(plane: ControlPlane, pod: IPod, directory: string) {
    this.#plane = plane
    this.#pod = pod
    this.#directory = directory
    this.#root = join(directory, pod.metadata!.uid!)
    this.ip = addressOfPod(pod.metadata!.labels!['apps.kubernetes.io/pod-index'] ?? 100)
  }

  /** Rejects while a volume is missing or being deleted, as the scheduler would wait. */
  async checkClaims(): Promise<void> {
    for (const volume of this.#pod.spec!.volumes!) await this.#directoryOf(volume)
  }

  async start(container: IContainer): Promise<Program> {
    rmSync(this.#root, { recursive: true, force: true })
    const env = await this.#envOf(container)
    const expand = (text: string) => text.replace(/\$\((\w+)\)/g, (whole, name) => env[name] ?? whole)
    for (const { name, mountPath, subPath, subPathExpr = '' } of container.volumeMounts!) {
      const volume = this.#pod.spec!.volumes!.find((each) => each.name === name)!
      await this.#mount(volume, join(this.#root, mountPath), subPath ?? expand(subPathExpr))
    }
    symlinkSync(resolve('.'), join(this.#root, 'app'))
    return await this.exec(
      container,
      [...(container.command ?? [ENTRYPOINT]), ...(container.args ?? [])].map(expand),
    )
  }

  /** Runs a further program in a container that has been started. */
  async exec(container: IContainer, words: readonly string[]): Promise<Program> {
    const [command, ...args] = words.map((word) => this.#translate(word === 'lockkeeper' ? ENTRYPOINT : word))
    const env = Object.entries(await this.#envOf(container)).map(([name, value]) => [
      name,
      this.#translate(value),
    ])
    return new Program(command!, args, { env: Object.fromEntries(env), cwd: this.#root })
  }

  #translate(text: string): string {
    return withAddresses(text)
      .replace(/(\[::\]|\b0\.0\.0\.0):/g, `${this.ip}:`)
      .replace(/(?<=^|[\s"'])(?=\/(app|backups|data|etc\/lockkeeper|var\/run)\b)/g, this.#root)
  }

  async #envOf({ env = [] }: IContainer): Promise<Record<string, string>> {
    const { hostname, port } = new URL(this.#plane.url)
    const values: Record<string, string> = {
      KUBERNETES_SERVICE_HOST: hostname,
      KUBERNETES_SERVICE_PORT: port,
    }
    for (const { name, value, valueFrom: { fieldRef, configMapKeyRef: key } = {} } of env) {
      const found = key
        ? (await this.#get('configmaps', key.name!)).data[key.key]
        : (value ?? this.#field(fieldRef!.fieldPath))
      if (found !== undefined) values[name] = found
    }
    return values
  }

  async #mount(volume: IVolume, target: string, subPath: string): Promise<void> {
    mkdirSync(dirname(target), { recursive: true })
    const directory = await this.#directoryOf(volume)
    if (directory !== undefined) {
      mkdirSync(directory, { recursive: true })
      return symlinkSync(directory, target)
    }
    const sources = volume.projected?.sources ?? [volume as IVolumeProjection]
    const files: VolumeFiles = Object.assign(
      {},
      ...(await Promise.all(sources.map((each) => this.#filesOf(each)))),
    )
    for (const [path, text] of Object.entries(files)) {
      if (subPath !== '' && !`${path}/`.startsWith(`${subPath}/`)) continue
      const file = join(target, path.slice(subPath.length))
      mkdirSync(dirname(file), { recursive: true })
      writeFileSync(file, path.endsWith('.yaml') ? this.#translate(text) : text)
    }
  }

  /** A claim that is created again has another uid, and so an empty directory. */
  async #directoryOf({ persistentVolumeClaim: claim, hostPath }: IVolume): Promise<string | undefined> {
    if (claim === undefined) return hostPath?.path
    const { metadata } = await this.#get('persistentvolumeclaims', claim.claimName)
    if (metadata.deletionTimestamp) throw new Error(`${claim.claimName} is being deleted`)
    return join(this.#directory, metadata.uid)
  }

  async #filesOf({
    configMap,
    secret,
    downwardAPI,
    serviceAccountToken,
  }: IVolumeProjection): Promise<VolumeFiles> {
    if (downwardAPI)
      return Object.fromEntries(
        downwardAPI.items!.map(({ path, fieldRef }) => [path, this.#field(fieldRef!.fieldPath)]),
      )
    if (serviceAccountToken) {
      const account = this.#pod.spec!.serviceAccountName
      const { status } = await this.#plane.call('POST', `${CORE}/serviceaccounts/${account}/token`, {
        spec: {},
      })
      return { [serviceAccountToken.path]: status.token }
    }
    const { secretName } = (secret ?? {}) as { secretName?: string }
    const { data = {} } = await this.#get(secret ? 'secrets' : 'configmaps', secretName ?? configMap!.name!)
    const items = (secret ?? configMap!).items ?? Object.keys(data).map((key) => ({ key, path: key }))
    const encoding = secret ? 'base64' : 'utf8'
    return Object.fromEntries(
      items.map(({ key, path }) => [path, Buffer.from(data[key], encoding).toString()]),
    )
  }

  #field(path: string): string {
    const [, name, key] = /^metadata\.(\w+)(?:\['(.*)'\])?$/.exec(path)!
    const value = this.#pod.metadata![name as 'labels']!
    return key === undefined ? String(value) : value[key]!
  }

  #get(kind: string, name: string) {
    return this.#plane.call('GET', `${CORE}/${kind}/${name}`)
  }
}
