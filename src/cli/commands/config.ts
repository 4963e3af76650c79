import { type Command, Option } from 'commander'
import type { ClusterFile } from '../../platform/config/config.js'
import { isTakenLiterally } from '../../platform/input/paths.js'
import { type JsonFlag, jsonOption } from '../options.js'
import { nodeNumber } from '../parsers.js'
import { exitCodes } from '../printing/help.js'
import { print, printError } from '../printing/print.js'

const EXIT_CODES = exitCodes({ 0: 'the configuration is valid', 78: 'it is invalid: see stderr' })

const HELP = `
Examples:
  lockkeeper config check cluster-configs/three.yaml

${EXIT_CODES}`

const CHECK_HELP = `
Examples:
  lockkeeper config check cluster-configs/three.yaml
  lockkeeper config check /etc/lockkeeper.yaml --node 2 --json

It prints the defaults too, with variables replaced and paths made absolute. Run
it as the user, and in the directory and the environment, of the node. It does
not open certificates or keys: see "lockkeeper certs show".

${EXIT_CODES}`

interface CheckFlags extends JsonFlag {
  readonly node?: number
}

export function addConfig(program: Command): void {
  program
    .command('config')
    .summary('check a configuration file')
    .description('Works with the configuration file of a node.')
    .enablePositionalOptions()
    .addHelpText('after', HELP)
    .command('check')
    .summary('check a file, and print the effective configuration')
    .description('Checks a configuration file, and prints the effective configuration.')
    .argument('<file>', 'the configuration file')
    .addOption(new Option('--node <id>', 'expand only the paths of this node').argParser(nodeNumber))
    .addOption(jsonOption())
    .addHelpText('after', CHECK_HELP)
    .action(check)
}

async function check(file: string, { node, json = false }: CheckFlags): Promise<void> {
  const { loadCluster, nodeOf, withPaths } = await import('../../platform/config/config.js')
  const { sizeProblem } = await import('../../platform/config/config-schema.js')
  const { configText } = await import('../../platform/config/config-text.js')
  const written = loadCluster(file)
  nodeOf(file, written.nodes, node ?? written.nodes[0]?.id ?? 1)
  print(configText(withPaths(file, written, node), json ? 'json' : 'yaml', node))
  const problem = sizeProblem(written.nodes.length)
  if (problem !== undefined)
    printError(`warning: ${file} can't create a cluster, only join one: nodes ${problem}`)
  for (const path of pathsOf(written).filter(isTakenLiterally))
    printError(`warning: "${path}" is not expanded, because a file or directory has this very name`)
}

function pathsOf({ nodes, auth, audit }: ClusterFile): string[] {
  const paths = [...nodes.flatMap(({ data, tls }) => [data, tls]), auth.jwt?.keys, audit.directory]
  return [...new Set(paths)].filter((path) => path !== undefined)
}
