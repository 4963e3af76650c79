import type { Command } from 'commander'
import type { VerifiedDisk } from '../../cluster/recovery/verify-disk.js'
import { memberName } from '../../platform/member-id.js'
import { assertSound } from '../backups/sound-disk.js'
import { type JsonFlag, jsonOption } from '../options.js'
import { formatCount } from '../printing/count.js'
import { exitCodes } from '../printing/help.js'
import { print, printJson } from '../printing/print.js'

const HELP = `
Examples:
  lockkeeper verify --data /var/lib/lockkeeper/1
  lockkeeper verify --data /var/lib/lockkeeper/1 --json | jq .digest

Reads the checkpoint and the log, verifies all checksums, replays the log, and
checks the resulting state. It changes nothing: it works on a copy in TMPDIR, or
in the data directory if TMPDIR can't be written.
Nodes that have applied the same log entries have the same digest.

${exitCodes({
  0: 'no damage found',
  65: 'damaged; stderr says what is damaged, and what to do',
  66: 'not checked: in use, unreadable, or not the data of a node',
})}`

interface VerifyFlags extends JsonFlag {
  readonly data: string
}

export function addVerify(program: Command): void {
  program
    .command('verify')
    .summary('check the data directory of a stopped node')
    .description('Checks the data directory of a stopped node for damage.')
    .requiredOption('--data <directory>', 'data directory of the node')
    .addOption(jsonOption())
    .addHelpText('after', HELP)
    .action(async ({ data, json = false }: VerifyFlags) => {
      const { verifyDisk } = await import('../../cluster/recovery/verify-disk.js')
      const finding = await verifyDisk(data)
      if (json && finding.kind === 'damaged') printJson({ sound: false, fault: finding.fault })
      assertSound(data, finding)
      if (json) printJson(verifiedJson(finding))
      else print(verifiedText(finding))
    })
}

export function verifiedText(disk: VerifiedDisk): string {
  const { checkpoint, log } = disk
  const figures = [
    ['node', `${memberName(disk.nodeId)} of cluster ${disk.clusterId}`],
    ['term', disk.term],
    [
      'checkpoint',
      checkpoint
        ? `entry ${checkpoint.index} (term ${checkpoint.term}), ${formatCount(checkpoint.records, 'record')}`
        : 'none',
    ],
    ['log', log ? `entries ${log.from} to ${log.to}` : 'empty'],
    ['state', `after entry ${disk.applied}, the last one on this disk`],
    ['sessions', disk.sessions],
    ['names', disk.names],
    ['next token', disk.nextToken],
    ['digest', disk.digest],
  ] as const
  return ['No damage found.', '', ...figures.map(([title, value]) => `${title.padEnd(12)}${value}`)].join(
    '\n',
  )
}

export function verifiedJson({
  kind: _,
  clusterId,
  nodeId,
  checkpoint,
  log,
  ...figures
}: VerifiedDisk): object {
  return {
    sound: true,
    cluster: clusterId,
    node: nodeId,
    checkpoint: checkpoint ?? null,
    log: log ?? null,
    ...figures,
  }
}
