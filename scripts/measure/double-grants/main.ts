import { Command } from 'commander'
import { countOption } from '../bench/count-option.js'
import { lockkeeperNodes, redisPair } from './stores.js'
import { countDoubleGrants } from './story.js'

const SYSTEMS = { 'Redis with a replica': redisPair, Lockkeeper: lockkeeperNodes }

interface StoryOptions {
  readonly trials: number
  readonly workers: number
  /** In ms. */
  readonly cutOff: number
}

const program = new Command('npm run double-grants --')
  .description(
    'Kills the primary of a Redis pair, and the leader of three Lockkeeper nodes, while Redis clients take locks. ' +
      'Counts the locks that are then granted to a second client. Needs redis-server on the PATH.',
  )
  .addOption(countOption('--trials <n>', 'kills of each system in each round', 10))
  .addOption(countOption('--workers <n>', 'clients, each of which takes one new lock after the other', 16))
  .addOption(
    countOption(
      '--cut-off <ms>',
      'in the second round, how long it is cut off from the other servers first',
      100,
    ),
  )
  .action(async (options: StoryOptions) => {
    const rows = []
    for (const cutOff of [0, options.cutOff])
      for (const system of Object.keys(SYSTEMS) as (keyof typeof SYSTEMS)[])
        rows.push(await measure(system, { ...options, cutOff }))
    console.table(rows)
  })

await program.parseAsync().catch((error: Error) => program.error(`error: ${error.message}`))

async function measure(
  system: keyof typeof SYSTEMS,
  { trials, workers, cutOff }: StoryOptions,
): Promise<object> {
  const failure = cutOff === 0 ? 'killed' : `cut off for ${cutOff} ms, killed`
  const row = { failure, system, kills: trials, 'locks held': 0, 'granted twice': 0, 'in kills': 0 }
  for (let trial = 1; trial <= trials; trial++) {
    console.error(`${system}, ${failure}: ${trial}`)
    await using store = await SYSTEMS[system]()
    const { held, grantedTwice } = await countDoubleGrants(store, workers, cutOff)
    row['locks held'] += held
    row['granted twice'] += grantedTwice
    if (grantedTwice > 0) row['in kills']++
  }
  return row
}
