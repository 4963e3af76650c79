import { get } from 'node:http'
import { text } from 'node:stream/consumers'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { Cli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'

export const SOON_MS = 60_000

/** Resolves with undefined if there is no reply. Each request has a connection of its own. */
export function ask(url: string, timeoutMs = 1_000): Promise<{ status: number; body: string } | undefined> {
  return new Promise((resolve) => {
    get(url, { agent: false, signal: AbortSignal.timeout(timeoutMs) }, (response) =>
      text(response).then(
        (body) => resolve({ status: response.statusCode!, body }),
        () => resolve(undefined),
      ),
    ).on('error', () => resolve(undefined))
  })
}

/** `lockkeeper elect` with a port. */
export class SidecarProcess extends Cli {
  private constructor(
    readonly address: string,
    args: readonly string[],
    env: NodeJS.ProcessEnv,
  ) {
    super(['elect', '--http', address, ...args], env)
  }

  static async start(
    args: readonly string[],
    env: NodeJS.ProcessEnv = {},
    address?: string,
  ): Promise<SidecarProcess> {
    return new SidecarProcess(address ?? (await freeAddresses(1))[0]!, args, env)
  }

  /** Resolves with the body, as soon as /leader has this status and names this leader. */
  async answers(status: number, leader?: string | null): Promise<Record<string, unknown>> {
    const probe = async () => {
      const reply = await ask(`http://${this.address}/leader`)
      const body = reply?.status === status ? JSON.parse(reply.body) : undefined
      return leader === undefined || body?.leader === leader ? body : undefined
    }
    return await eventually(`/leader says ${status} and ${leader}`, SOON_MS, probe).catch((error) => {
      throw new Error(`${error}; stderr: ${this.stderr}`)
    })
  }
}
