import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { reaper } from '../../../src/cli/local-cluster/reaper.js'

/** Why Prometheus can't be used here, as a reason to skip a test; false if it can. */
export const NO_PROMETHEUS =
  spawnSync('promtool', ['--version']).error === undefined
    ? false
    : 'needs Prometheus (prometheus and promtool)'

export interface PrometheusSettings {
  /** For its files. */
  readonly directory: string
  /** 'host:port' of each node, for operators. */
  readonly targets: readonly string[]
  /** The text of a file with alerts. */
  readonly rules: string
  /** The directory with a client's certificate, for nodes with TLS. */
  readonly tls?: string
  /** How often it looks at the nodes; '1s' by default. */
  readonly every?: string
}

interface Alert {
  readonly state: string
  /** When its condition began to hold. */
  readonly activeAt: string
  readonly labels: { readonly alertname: string }
}

interface Target {
  readonly health: string
}

/** A real Prometheus that looks at the nodes. */
export class Prometheus implements AsyncDisposable {
  readonly #address: string
  readonly #process: ChildProcess

  private constructor(address: string, process: ChildProcess) {
    this.#address = address
    this.#process = process
  }

  static async start({
    directory,
    targets,
    rules,
    tls,
    every = '1s',
  }: PrometheusSettings): Promise<Prometheus> {
    const [address] = await freeAddresses(1)
    const config = join(directory, 'prometheus.yaml')
    const secure = tls && {
      scheme: 'https',
      tls_config: { ca_file: `${tls}/ca.crt`, cert_file: `${tls}/tls.crt`, key_file: `${tls}/tls.key` },
    }
    await writeFile(join(directory, 'rules.yaml'), rules)
    await writeFile(
      config,
      stringify({
        global: { scrape_interval: every, scrape_timeout: every, evaluation_interval: every },
        rule_files: ['rules.yaml'],
        scrape_configs: [{ job_name: 'lockkeeper', static_configs: [{ targets }], ...secure }],
      }),
    )
    const child = spawn(
      'prometheus',
      [
        `--config.file=${config}`,
        `--storage.tsdb.path=${join(directory, 'prometheus')}`,
        `--web.listen-address=${address}`,
      ],
      { stdio: 'ignore' },
    )
    reaper.watch(child)
    return new Prometheus(address!, child)
  }

  /** The alerts that fire, or are about to. */
  async alerts(): Promise<readonly Alert[]> {
    return (await this.#get<{ alerts: Alert[] }>('alerts', { alerts: [] })).alerts
  }

  /** The names of the alerts that fire. */
  async firing(): Promise<readonly string[]> {
    return (await this.alerts())
      .filter(({ state }) => state === 'firing')
      .map(({ labels }) => labels.alertname)
  }

  /** How many nodes reply. */
  async seen(): Promise<number> {
    const { activeTargets } = await this.#get<{ activeTargets: Target[] }>('targets', { activeTargets: [] })
    return activeTargets.filter(({ health }) => health === 'up').length
  }

  /** `before`: what is returned until Prometheus listens. */
  async #get<Data>(path: string, before: Data): Promise<Data> {
    try {
      const response = await fetch(`http://${this.#address}/api/v1/${path}`)
      return ((await response.json()) as { data: Data }).data
    } catch {
      return before
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const ended = new Promise((resolve) => this.#process.once('exit', resolve))
    this.#process.kill('SIGKILL')
    await ended
  }
}
