import { setTimeout as sleep } from 'node:timers/promises'
import { Argument, type Command } from 'commander'
import { FRESH_MS } from '../../platform/tls/reloaded.js'
import { directoryOption } from '../certificates/certificates.js'
import type { RotationStep } from '../certificates/rotation.js'
import { formatCount } from '../printing/count.js'
import { exitCodes } from '../printing/help.js'
import { print } from '../printing/print.js'

const HELP = `
Examples:
  lockkeeper certs rotate trust    add new authorities to every ca.crt
  lockkeeper certs rotate issue    replace every certificate and key
  lockkeeper certs rotate retire   remove the old authorities, and their keys

Each step changes nodes/*/* and clients/* in --directory. Copy these to ALL
machines that use them before the next step: then no connection fails, and
nothing has to be restarted. Clients with tokens need each new ca.crt as well.
A step that was interrupted can be repeated.

${exitCodes({
  0: 'the step is done',
  66: 'there is no authority, or a directory is of another one',
  73: 'another step must come first; nothing was changed',
})}`

const COPY = 'Copy the directories to all nodes and clients'
const RESULTS: Readonly<Record<RotationStep, (count: string) => string>> = {
  trust: (count) =>
    `Added the new authorities for ${count}.\n${COPY}, then run: lockkeeper certs rotate issue`,
  issue: (count) =>
    `Issued new certificates for ${count}.\n${COPY}, then run: lockkeeper certs rotate retire`,
  retire: (count) => `Removed the old authorities for ${count}.\n${COPY} once more.`,
}

export function addCertsRotate(certs: Command): void {
  certs
    .command('rotate')
    .summary('replace the authorities, in three steps')
    .description('Replaces the authorities and all certificates while the cluster serves.')
    .addArgument(new Argument('<step>', 'in this order').choices(Object.keys(RESULTS)))
    .argument('[directories...]', 'of further nodes and clients; the same in each step')
    .addOption(directoryOption())
    .addHelpText('after', HELP)
    .action(async (step: RotationStep, others: string[], { directory }: { readonly directory: string }) => {
      const { rotate } = await import('../certificates/rotation.js')
      const { length } = await rotate(step, directory, others)
      // Wait until processes that use these files directly have reloaded them, so that the next step is safe.
      await sleep(FRESH_MS)
      print(RESULTS[step](formatCount(length, 'credential')))
    })
}
