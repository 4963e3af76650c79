// runner: full-build

/**
 * Each holder takes the lock accounts/7 with a TTL of 8 s, and runs a sample of the manual again and again, whatever becomes of its lock.
 * After each run it prints "paid", "stale" for LK001, or "failed".
 */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { describe, it } from 'node:test'
import { fileURLToPath } from 'node:url'
import { CLIENTS, CLIENTS_ENVIRONMENT } from '../../../scripts/cluster/client-tools.js'
import { connect } from '../../../src/client/index.js'
import { SHOP_CLASS_PATH } from '../../clients/java-stacks.js'
import {
  buildJava,
  emptyFolder,
  JAVA_OPTIONS,
  NO_TOOLS,
  pathWithCommand,
  shell,
} from '../../clients/tools.js'
import { fullTest, LEFT_TO_FULL_RUN } from '../../support/full-run.js'
import { eventually, within } from '../../support/harness/eventually.js'
import { Program } from '../../support/harness/program.js'
import { blocksOf } from '../../support/pages.js'
import { OneNode } from '../../unit/service/one-node.js'
import { Databases, MYSQL_ENGINES, PAGE, POSTGRES, STEP_MS_MAX } from './databases.js'

const PROGRAMS = 'test/compatibility/sql/programs'
const BALANCE = 'select balance from accounts'
const MODEL = `from django.db import models
class Account(models.Model):
    balance = models.IntegerField()
    class Meta:
        db_table = "accounts"`

/** Builds a holder in a folder that has the samples and the programs. Returns its command. */
type Build = (folder: string, url: URL) => Promise<string[]>

const psql: Build = async () => {
  const once = `if out=$(sh pay.sh 2>&1); then echo paid; else case $out in *LK001*) echo stale;; *) echo failed;; esac; fi`
  return [
    'lockkeeper',
    'lock',
    'accounts/7',
    '--ttl',
    '8s',
    '--',
    'sh',
    '-c',
    `while sleep 0.05; do ${once}; done`,
  ]
}

const prisma: Build = async (folder) => {
  return [
    process.execPath,
    fileURLToPath(new URL('prisma-holder.js', import.meta.url)),
    join(folder, 'pay.mjs'),
  ]
}

const django: Build = async (folder) => {
  mkdirSync(join(folder, 'shop'))
  writeFileSync(join(folder, 'shop/models.py'), MODEL)
  return ['python', 'holder.py', resolve('clients/sql/postgres.sql')]
}

const spring: Build = async (folder, { host, pathname }) => {
  await buildJava()
  for (const file of ['Holder.java', 'Payments.java'].map((name) => join(folder, name)))
    writeFileSync(file, `package payments;\n${readFileSync(file, 'utf8')}`)
  const path = `.:${SHOP_CLASS_PATH.at(-1)}`
  await shell('javac -J-XX:TieredStopAtLevel=1 -proc:none -cp "$path" -d . *.java', { path }, folder)
  return [
    ...['java', ...JAVA_OPTIONS, '-Xmx128m', '-cp', path, 'payments.Holder', '--spring.flyway.enabled=false'],
    ...[
      '--spring.main.web-application-type=none',
      `--spring.datasource.url=jdbc:postgresql://${host}${pathname}?user=postgres`,
    ],
  ]
}

const go: Build = async (folder, { host, pathname }) => {
  const script = 'go mod edit -replace lockkeeper="$library"; go vet .; go build -ldflags=-w .'
  await shell(script, { library: join(CLIENTS, 'go') }, folder)
  return ['env', `DATABASE_DSN=root@tcp(${host})${pathname}`, './holder']
}

/** Stops a process and all that it has started, as the pause of a machine does. Returns their ids, each parent before its children. */
function freezeTree(pid: number): number[] {
  if (!signal(pid, 'SIGSTOP')) return []
  const children = execFileSync('sh', ['-c', `pgrep -P ${pid} || true`], { encoding: 'utf8' }).match(/\d+/g)
  return [pid, ...(children ?? []).map(Number).flatMap(freezeTree)]
}

function signal(pid: number, name: NodeJS.Signals): boolean {
  try {
    return process.kill(pid, name)
  } catch {
    return false
  }
}

/** Lockkeeper would kill the job of "lockkeeper lock" before it could write. So the loop of that job continues first, and alone. */
function workersAmong(pids: readonly number[]): number[] {
  const commandOf = (pid: number) =>
    execFileSync('ps', ['-o', 'args=', '-p', String(pid)], { encoding: 'utf8' })
  const loop = pids.findIndex((pid) => commandOf(pid).startsWith('sh -c while'))
  return pids.slice(Math.max(loop, 0))
}

async function assertRefusesFrozenHolder(databases: Databases, build: Build): Promise<void> {
  const url = await databases.installed()
  const [blocker, successor] = [await databases.open(url), await databases.open(url)]
  await blocker.run(
    'create table accounts (id int primary key, balance int); insert into accounts values (7, 0)',
  )
  const cwd = emptyFolder()
  cpSync(PROGRAMS, cwd, { recursive: true })
  for (const { file, code } of blocksOf(PAGE)) if (file) writeFileSync(join(cwd, file), code)
  const [program, ...args] = await build(cwd, new URL(url))

  const node = await OneNode.start()
  await using _node = { [Symbol.asyncDispose]: () => node.stop() }
  const env = {
    ...CLIENTS_ENVIRONMENT,
    PATH: pathWithCommand(),
    DATABASE_URL: url,
    LOCKKEEPER_ADDRESSES: node.address,
  }
  await using holder = new Program('sh', ['-c', 'echo $$; exec "$@"', 'sh', program!, ...args], { cwd, env })
  const count = (text: string) => holder.lines.filter((line) => line.text === text).length
  const untilPrinted = (text: string) =>
    eventually(`the holder prints "${text}"`, STEP_MS_MAX, () => count(text) || undefined).catch((error) =>
      assert.fail(`${error}\n${holder.lines.map((line) => line.text).join('\n')}\n${holder.stderr}`),
    )
  await untilPrinted('paid')

  // The holder waits for this table after its call, so it freezes inside its transaction, with the fence locked.
  const isMysql = blocker.dialect === 'mysql'
  await blocker.run(isMysql ? 'lock tables accounts write' : 'begin; lock table accounts')
  await successor.untilBlocked()
  const frozen = freezeTree(Number(holder.lines[0]!.text))
  using _frozen = { [Symbol.dispose]: () => frozen.map((pid) => signal(pid, 'SIGKILL')) }
  await blocker.run(isMysql ? 'unlock tables' : 'commit')

  await using keeper = await connect(node.address, { ttlMs: 60_000 })
  const { token } = await keeper.lock('accounts/7', { waitMs: STEP_MS_MAX })
  const payment = successor.fenced('accounts/7', token, 'update accounts set balance = balance + 1')
  await within('the successor gets on', STEP_MS_MAX, payment)
  const paid = count('paid')
  for (const pid of workersAmong(frozen)) signal(pid, 'SIGCONT')
  await untilPrinted('stale')
  assert.equal(count('paid'), paid)
  assert.deepEqual(await successor.column(BALANCE), [String(1 - 10 * paid)])
}

describe('a holder that freezes past its TTL delays its successor only briefly, and is refused', {
  concurrency: true,
}, () => {
  describe('in PostgreSQL', { skip: POSTGRES.skip, concurrency: true }, () => {
    const databases = new Databases(POSTGRES, { isConcurrent: true })
    it('with psql under "lockkeeper lock"', () => assertRefusesFrozenHolder(databases, psql))
    for (const [title, build] of Object.entries({ Prisma: prisma, Django: django, 'Spring and JPA': spring }))
      fullTest(`with ${title}`, { skip: NO_TOOLS }, () => assertRefusesFrozenHolder(databases, build))
  })

  for (const engine of MYSQL_ENGINES)
    describe(`in ${engine.title}`, { skip: LEFT_TO_FULL_RUN || engine.skip || NO_TOOLS }, () => {
      const databases = new Databases(engine)
      it('with Go', () => assertRefusesFrozenHolder(databases, go))
    })
})
