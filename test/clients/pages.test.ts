import assert from 'node:assert/strict'
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { CLIENTS, CLIENTS_ENVIRONMENT, JAVA_TOOLS } from '../../scripts/cluster/client-tools.js'
import { NO_POSTGRES } from '../compatibility/guards/database-server.js'
import { fullTest } from '../support/full-run.js'
import { eventually } from '../support/harness/eventually.js'
import { Program } from '../support/harness/program.js'
import { blocksOf, commandsIn, outputPattern } from '../support/pages.js'
import { CounterDatabase } from './counters.js'
import { STEP_MS_MAX } from './driver.js'
import { ProxiedNode } from './proxied-node.js'
import { buildJava, emptyFolder, JAVA_OPTIONS, NO_TOOLS, pathWithCommand, shell } from './tools.js'

describe('in an empty folder next to a checkout', { skip: NO_TOOLS || NO_POSTGRES }, () => {
  const node = new ProxiedNode()
  const database = new CounterDatabase()

  /** Writes the files of the page, runs its commands, and compares the output. Returns a shell in that folder. */
  async function follow(page: string) {
    const folder = join(emptyFolder(), 'shop')
    mkdirSync(folder)
    cpSync(CLIENTS, join(folder, '../lockkeeper/clients'), { recursive: true })
    const env = {
      LOCKKEEPER_ADDRESSES: node.address,
      DATABASE_URL: database.url,
      PATH: pathWithCommand(),
      JDBC_URL: `jdbc:postgresql://${new URL(database.url).host}/postgres?user=postgres`,
      CLASSPATH: join(JAVA_TOOLS, 'lib/*'),
      PYTHONPATH: '',
      PIP_NO_COMPILE: '0',
    }
    const run = (script: string, more = {}) =>
      shell(`if [[ -d .venv ]]; then source .venv/bin/activate; fi\n${script}`, { ...env, ...more }, folder)
    for (const block of blocksOf(page)) {
      // The test of a release makes a Maven project of this block.
      if (block.language === 'xml') continue
      if (block.language === 'sh') await run(block.code)
      else if (block.language !== 'console') writeFileSync(join(folder, block.file!), block.code)
      else
        for (const { command, lines } of commandsIn(block))
          assert.match((await run(command)).trimEnd(), outputPattern(lines))
    }
    return run
  }

  // The page can be followed only once on a node, which keeps the result of its payment.
  let python: ReturnType<typeof follow> | undefined
  const followPython = () => (python ??= follow('docs/use/python.md'))

  it('the page on Python works word for word', async () => void (await followPython()))

  fullTest(
    'the recipe for FastAPI loses no deposit, also with more requests than the server has threads',
    async () => {
      const [recipe] = blocksOf('docs/use/python.md', { heading: 'Lock around a session of SQLAlchemy' })
      const cwd = emptyFolder()
      writeFileSync(join(cwd, recipe!.file!), recipe!.code)
      await database.pool.query('create table accounts as select 1 as id, 0 as balance')
      const env = { ...CLIENTS_ENVIRONMENT, LOCKKEEPER_ADDRESSES: node.address, DATABASE_URL: database.url }
      await using server = new Program('uvicorn', ['accounts:app', '--port', '0'], { cwd, env })
      const url = await eventually(
        'the server listens',
        STEP_MS_MAX,
        () => /http:\/\/[\d.:]+/.exec(server.stderr)?.[0],
      )
      const deposit = async () =>
        (await fetch(`${url}/accounts/1/deposits?amount=1`, { method: 'POST' })).json()
      const balances = await Promise.all(Array.from({ length: 50 }, deposit))
      assert.deepEqual(new Set(balances), new Set(Array.from({ length: 50 }, (_, k) => k + 1)))
      assert.deepEqual((await database.pool.query('delete from accounts returning balance')).rows, [
        { balance: 50 },
      ])
      await database.pool.query('drop table accounts')
    },
  )

  fullTest('pip also installs from a wheel and from git', async () => {
    const run = await followPython()
    await run(`
      pip wheel --no-deps ../lockkeeper/clients/python
      (cd ../lockkeeper; git init; git add .; git -c user.name=test -c user.email= commit --no-gpg-sign -m test)`)
    for (const source of [
      'lockkeeper_client-*.whl',
      '"git+file://$(dirname "$PWD")/lockkeeper#subdirectory=clients/python"',
    ])
      assert.match(
        await run(`pip install --force-reinstall --no-deps ${source}; python lock.py`),
        /with token \d+/,
      )
  })

  fullTest('the programs of the page on Java work word for word', async () => {
    await buildJava()
    await follow('docs/use/java.md')
  })

  const leaders = {
    python: {
      file: 'leader.py',
      command: ['python'],
      source: (atSigterm: string) => `import signal, sys, lockkeeper
${atSigterm}
with lockkeeper.connect() as keeper:
    keeper.election("leader/python").lead(lambda term: (print("leading", flush=True), term.wait_ended(600)))`,
    },
    java: {
      file: 'Leader.java',
      command: ['java', ...JAVA_OPTIONS],
      source: (atSigterm: string) => `void main() throws InterruptedException {
        try (var keeper = lockkeeper.Keeper.connect()) {
          ${atSigterm};
          keeper.election("leader/java").lead("", _ -> { IO.println("leading"); Thread.sleep(600_000); });
        }
      }`,
    },
  }
  for (const [page, { file, command, source }] of Object.entries(leaders))
    fullTest(`a leader that follows ${page}.md resigns at SIGTERM`, async () => {
      if (page === 'java') await buildJava()
      const atSigterm = /(?<=`)(signal\.signal|Runtime\.getRuntime)\(.+(?=`)/.exec(
        readFileSync(`docs/use/${page}.md`, 'utf8'),
      )
      const cwd = emptyFolder()
      writeFileSync(join(cwd, file), source(atSigterm?.[0] ?? ''))
      const env = { ...CLIENTS_ENVIRONMENT, LOCKKEEPER_ADDRESSES: node.address }
      await using leader = new Program(command[0]!, [...command.slice(1), file], { cwd, env })
      await leader.line(/^leading$/)
      leader.signal('SIGTERM')
      await leader.ended()
      assert.equal((await node.other.get(`leader/${page}`)).holderCount, 0)
    })

  fullTest('the page on Go works word for word, and SIGTERM leaves the key of its charge free', async () => {
    const run = await follow('docs/use/go.md')
    const output = await run(`
      sed 's,charge/18,charge/stopped,' charge.go >next.go
      sed 's,time.Second,time.Hour,' next.go >slow.go
      go build slow.go
      ./slow &
      until lockkeeper locks charge/stopped --json | grep -q '"token"'; do kill -0 $!; done
      kill $!
      wait $!
      go run next.go`)
    assert.match(output, /context canceled.*\ncharging the card\nr-18 <nil>\n$/)
  })
})
