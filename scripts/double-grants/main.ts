import { Command, InvalidArgumentError, Option } from 'commander'
import { countOption } from '../bench/count-option.js'
import { lockkeeperNodes, redisPair } from './stores.js'
import { countDoubleGrants } from './story.js'

const program = new Command('npm run double-grants --')
  .description(
    'Kills the primary of a Redis pair, and the leader of three Lockkeeper nodes, while Redis clients take locks. ' +
      'Counts the locks that are then granted to a second client. Needs redis-server on the PATH.',
  )
  .addOption(countOption('--trials <n>', 'kills of each system', 10))
  .addOption(countOption('--workers <n>', 'clients, each of which takes one new lock after the other', 16))
  .addOption(
    new Option('--delay <ms>', 'the time that data takes from one server to another')
      .default(1)
      .argParser(parseDelay),
  )
  .action(async ({ trials, workers, delay }: { trials: number; workers: number; delay: number }) => {
    const rows = []
    for (const [system, start] of Object.entries({
      'Redis with a replica': redisPair,
      Lockkeeper: lockkeeperNodes,
    })) {
      const row = {
        system,
        kills: trials,
        'locks held': 0,
        'granted twice': 0,
        'kills with a double grant': 0,
      }
      for (let trial = 1; trial <= trials; trial++) {
        console.error(`${system}, kill ${trial}`)
        await using store = await start(delay)
        const { held, grantedTwice } = await countDoubleGrants(store, workers)
        row['locks held'] += held
        row['granted twice'] += grantedTwice
        if (grantedTwice > 0) row['kills with a double grant']++
      }
      rows.push(row)
    }
    console.table(rows)
  })

await program.parseAsync().catch((error: Error) => program.error(`error: ${error.message}`))

function parseDelay(text: string): number {
  if (/^\d\d?$/.test(text)) return Number(text)
  throw new InvalidArgumentError('It must be a whole number from 0 to 99.')
}
