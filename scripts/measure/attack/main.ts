import { writeFile } from 'node:fs/promises'
import { Command } from 'commander'
import { ATTACKS } from './attacks.js'
import { type AttackResult, AttackTarget } from './target.js'

const NAMES = Object.keys(ATTACKS)

const program = new Command('npm run attack --')
  .description(
    'Starts three nodes on this machine, and loads the leader with greedy, buggy and slow clients while well-behaved\n' +
      'ones hold locks in every protocol. Shows the effect on those and on the nodes. Exits with 1 if one lost its\n' +
      'session, the leader was deposed, a process of a node ended, or an attack could not do its work.',
  )
  .argument('[names...]', `which attacks; all by default: ${NAMES.join(', ')}`)
  .option('--tls', 'use TLS with client certificates', false)
  .option('--json <file>', 'also write the figures to this file')
  .action(attackAll)

await program.parseAsync()

async function attackAll(
  names: readonly string[],
  { json, tls }: { readonly json?: string; readonly tls: boolean },
): Promise<void> {
  const unknown = names.find((name) => !NAMES.includes(name))
  if (unknown !== undefined) program.error(`"${unknown}" is not an attack; there are ${NAMES.join(', ')}`)
  await using target = await AttackTarget.start(tls)
  const results: Record<string, AttackResult> = {}
  for (const name of names.length === 0 ? NAMES : names) {
    const attack = ATTACKS[name]!
    console.log(`${name}: ${attack.summary}`)
    const result = await target.suffer(name, attack)
    const done = Object.entries(result.done).map(([protocol, count]) => `${protocol} ${count}`)
    console.log(`  ${attack.work[1]}: ${done.join(', ')}; refused or disconnected: ${result.refused}`)
    for (const problem of result.problems) console.error(`  FAILED: ${problem}`)
    if (result.problems.length > 0) process.exitCode = 1
    results[name] = result
  }
  console.table(Object.fromEntries(Object.entries(results).map(([name, result]) => [name, rowOf(result)])))
  if (json !== undefined) await writeFile(json, `${JSON.stringify(results, undefined, 2)}\n`)
}

function rowOf({
  bystander: { p99Ms, maxMs, renewalMs },
  longestTurnMs,
  coreMiB,
  gatewayMiB,
  problems,
}: AttackResult) {
  return { p99Ms, maxMs, renewalMs, longestTurnMs, coreMiB, gatewayMiB, problems: problems.length }
}
