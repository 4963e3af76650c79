import { register } from 'node:module'
import { parseArgs } from 'node:util'
import { watchBranches } from './branches.js'
import { PLANTED_BUGS } from './planted-bugs.js'
import { DEFAULT_SEARCHES, LARGE_SEARCHES } from './searches.js'

const SEARCHES = { ...DEFAULT_SEARCHES, ...LARGE_SEARCHES }
const USAGE = `Usage: npm run explore -- [SEARCH…] [--full] [--states N] [--plant BUG] [--branches]

Visits every state of raft/ within the bounds of test/checkers/explore/searches.ts.

  SEARCH      by default: ${Object.keys(DEFAULT_SEARCHES).join(', ')}
  --full      the large ones: ${Object.keys(LARGE_SEARCHES).join(', ')}
  --states    give up a search after this many states (default: 120000000)
  --plant     first put a bug into raft/: ${Object.keys(PLANTED_BUGS).join(', ')}
  --branches  list the branches of raft/ that no search has reached

Exit codes: 0 if every search is complete, 1 after a violation, 2 if a search was cut short.`

function readArguments() {
  try {
    const flag = { type: 'boolean' } as const
    const options = {
      full: flag,
      branches: flag,
      help: flag,
      states: { type: 'string', default: '120000000' },
      plant: { type: 'string' },
    } as const
    const { values, positionals } = parseArgs({ options, allowPositionals: true })
    for (const name of positionals)
      if (!Object.hasOwn(SEARCHES, name)) throw new Error(`there is no search "${name}"`)
    if (values.plant !== undefined && !Object.hasOwn(PLANTED_BUGS, values.plant))
      throw new Error(`there is no bug "${values.plant}"`)
    if (!/^[1-9]\d{0,8}$/.test(values.states))
      throw new Error(`--states is "${values.states}"; write a whole number below a billion`)
    return {
      ...values,
      names:
        positionals.length > 0 ? positionals : Object.keys(values.full ? LARGE_SEARCHES : DEFAULT_SEARCHES),
    }
  } catch (error) {
    console.error(`explore: ${(error as Error).message}\n\n${USAGE}`)
    process.exit(64)
  }
}

async function explore({
  names,
  states: statesMax,
  plant,
  branches,
}: ReturnType<typeof readArguments>): Promise<number> {
  register('./loader.js', import.meta.url, { data: plant })
  const unreached = branches ? await watchBranches() : undefined
  const { search } = await import('./search.js')
  let complete = 0
  for (const name of names) {
    const beganMs = performance.now()
    const { ending, states, nodeStates, depth, story } = search(SEARCHES[name]!, Number(statesMax))
    const seconds = Math.round((performance.now() - beganMs) / 1_000)
    console.log(
      `${name}: ${ending}; ${states} states, ${nodeStates} of single nodes, depth ${depth}, ${seconds} s`,
    )
    if (story !== undefined) {
      console.log(`\n${story}`)
      return 1
    }
    if (ending === 'complete') complete++
  }
  if (unreached !== undefined) console.log(['Not reached:', ...(await unreached())].join('\n  '))
  console.log(`The most memory in use was ${Math.round(process.resourceUsage().maxRSS / 1_024)} MiB.`)
  console.log(`${complete} passed, ${names.length - complete} failed`)
  return complete === names.length ? 0 : 2
}

const chosen = readArguments()
if (chosen.help) console.log(USAGE)
else process.exitCode = await explore(chosen)
