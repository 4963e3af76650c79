import { request as requestHttp } from 'node:http'
import { request as requestHttps } from 'node:https'
import { text } from 'node:stream/consumers'
import type { Command } from 'commander'
import type { ConfiguredNode } from '../../platform/config/config.js'
import { isWildcard, parseAddress } from '../../platform/net/address.js'
import { CliError, EXIT } from '../exit-codes.js'
import { configOption, nodeOption } from '../options.js'
import { exitCodes } from '../printing/help.js'
import { print } from '../printing/print.js'

const REPLY_MS_MAX = 5_000

const HELP = `
Examples:
  lockkeeper health --config /etc/lockkeeper.yaml --node 1
  lockkeeper health --config /etc/lockkeeper.yaml --node 1 --live

For probes of containers and supervisors, on the machine of the node. The node
needs an "admin" address.

${exitCodes({
  0: 'the node can serve clients; with --live, it is running',
  69: 'it cannot, or does not reply',
  78: 'the configuration is invalid, or has no "admin" address',
})}`

interface HealthFlags {
  readonly config: string
  readonly node: number
  readonly live?: boolean
}

export function addHealth(program: Command): void {
  program
    .command('health')
    .summary('check the node on this machine')
    .description('Checks whether the node on this machine can serve clients.')
    .addOption(configOption())
    .addOption(nodeOption())
    .option('--live', 'only check that it is running: restart it otherwise')
    .addHelpText('after', HELP)
    .action(async ({ config: file, node, live = false }: HealthFlags) => {
      const { loadCluster, nodeOf } = await import('../../platform/config/config.js')
      const { status, body } = await ask(
        nodeOf(file, loadCluster(file).nodes, node),
        live ? '/livez' : '/readyz?verbose',
      )
      print(body.trimEnd())
      if (status !== 200) process.exitCode = EXIT.unavailable
    })
}

async function ask({ admin, tls }: ConfiguredNode, path: string): Promise<{ status: number; body: string }> {
  const address = parseAddress(admin ?? '')
  if (address === undefined)
    throw new CliError(EXIT.config, 'the node has no "admin" address: add one, such as 127.0.0.1:7301')
  const host = isWildcard(address) ? 'localhost' : address.host.replace(/^\[(.*)\]$/, '$1')
  const options = { host, port: address.port, path, signal: AbortSignal.timeout(REPLY_MS_MAX), agent: false }
  return await new Promise((resolve, reject) => {
    const request =
      tls === undefined
        ? requestHttp(options)
        : // Skip verification: the certificate may not name this address, and no secrets are exchanged.
          requestHttps({ ...options, rejectUnauthorized: false })
    request.on('error', (error) =>
      reject(new CliError(EXIT.unavailable, `the node does not reply at ${admin}: ${error.message}`)),
    )
    request.on('response', async (response) => {
      resolve({ status: response.statusCode!, body: await text(response) })
    })
    request.end()
  })
}
