import type { Command } from 'commander'
import { messageOf } from '../../platform/error-message.js'
import { verifyAuditLog } from '../../service/audit-log/verify.js'
import { CliError, EXIT } from '../exit-codes.js'
import { formatCount } from '../printing/count.js'
import { exitCodes } from '../printing/help.js'
import { print } from '../printing/print.js'

/** Only the first problems are shown, which is enough to find the damage. */
const PROBLEMS_SHOWN = 20

const HELP = `
Examples:
  lockkeeper audit verify /var/log/lockkeeper/1

A node writes an audit log if its configuration has "audit": see
docs/operate/access-control.md.

${exitCodes({})}`

const VERIFY_HELP = `
Examples:
  lockkeeper audit verify /var/log/lockkeeper/1

Each line has the hash of the line before it. So a line that was changed or
removed is found, unless all lines after it were written again: keep the hash
that is printed on another machine, and look for it in the log later.

${exitCodes({
  0: 'the chain is whole',
  65: 'lines were changed, or are missing: stderr names them',
  66: 'the directory has no audit log, or is unreadable',
})}`

export function addAudit(program: Command): void {
  const audit = program
    .command('audit')
    .summary('check the audit log of a node')
    .description('Works with the audit log of a node.')
    .enablePositionalOptions()
    .addHelpText('after', HELP)
  audit
    .command('verify')
    .summary('check that no line was changed or removed')
    .description('Checks that no line of an audit log was changed or removed.')
    .argument('<directory>', 'the one of the node: it has the files *.jsonl')
    .addHelpText('after', VERIFY_HELP)
    .action(verify)
}

async function verify(directory: string): Promise<void> {
  const log = await verifyAuditLog(directory).catch((error: unknown) => {
    throw new CliError(EXIT.noInput, `the audit log can't be read: ${messageOf(error)}`)
  })
  if (log === undefined) throw new CliError(EXIT.noInput, `${directory} has no audit log`)
  const { files, lines, from, hash, problems } = log
  if (problems.length > 0) {
    const shown = problems.slice(0, PROBLEMS_SHOWN).join('\n')
    throw new CliError(
      EXIT.damaged,
      `${formatCount(problems.length, 'problem')} in ${formatCount(lines, 'line')}:\n${shown}`,
    )
  }
  const older = from > 1 ? `, from line ${from} on: older files have been deleted` : ''
  print(
    `No line was changed or removed in ${formatCount(lines, 'line')} of ${formatCount(files, 'file')}${older}.`,
  )
  print(`The last line can only be checked by its hash, if you have it from before: ${hash}`)
}
