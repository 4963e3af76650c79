// runner: full-only

/** Runs the applications in clients/examples, with the library installed from its wheel. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { CLIENTS, CLIENTS_ENVIRONMENT } from '../../scripts/cluster/client-tools.js'
import { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../src/client/index.js'
import { NO_POSTGRES } from '../compatibility/guards/database-server.js'
import { eventually } from '../support/harness/eventually.js'
import { Program } from '../support/harness/program.js'
import { CounterDatabase } from './counters.js'
import { STEP_MS_MAX } from './driver.js'
import { emptyFolder, NO_TOOLS, shell } from './tools.js'

const EXAMPLES = join(CLIENTS, 'examples')
const GUNICORN = 'gunicorn django_shop --bind 127.0.0.1:0 --timeout 300 --no-control-socket'
const SERVERS = [
  'uvicorn fastapi_shop:app --port 0',
  `${GUNICORN} --preload`,
  `${GUNICORN} --worker-class gevent`,
  `${GUNICORN} --config gevent_preload.py`,
  'uwsgi --ini uwsgi.ini --http-socket 127.0.0.1:0',
  '"$PYTHONPATH"/service --listen 127.0.0.1:0',
]
const CELERY = 'celery --app celery_shop worker --concurrency 1 --loglevel info'

class ExampleApplication extends Program {
  constructor(
    readonly command: string,
    env: NodeJS.ProcessEnv,
  ) {
    super('bash', ['-c', `exec ${command}`], { cwd: EXAMPLES, env: { ...CLIENTS_ENVIRONMENT, ...env } })
  }

  logged(pattern: RegExp): Promise<string> {
    return eventually(
      `${this.command} logs ${pattern}`,
      STEP_MS_MAX,
      () => pattern.exec(this.stderr)?.[0],
    ).catch((error) => assert.fail(`${error}\n${this.stderr}`))
  }

  async ship(order: number): Promise<void> {
    const response = await fetch(await this.#url(`shipments/${order}`), {
      method: 'POST',
      headers: { connection: 'close' },
      signal: AbortSignal.timeout(STEP_MS_MAX),
    })
    assert.equal(response.status, 200, `${this.command}: ${await response.text()}\n${this.stderr}`)
  }

  /** Resolves at the first row, when the application holds the lock. */
  async download(report: number): Promise<IncomingMessage> {
    const signal = AbortSignal.timeout(STEP_MS_MAX)
    const [response] = await once(get(await this.#url(`reports/${report}`)), 'response', { signal })
    await once(response, 'data', { signal })
    return response
  }

  /** SIGKILL alone would leave the workers behind. */
  override async [Symbol.asyncDispose](): Promise<void> {
    this.signal('SIGTERM')
    await this.ended().finally(() => super[Symbol.asyncDispose]())
  }

  async #url(path: string): Promise<string> {
    return `http://${await this.logged(/127\.0\.0\.1:[1-9]\d*(?=\s)/)}/${path}`
  }
}

describe('the example applications', { skip: NO_TOOLS || NO_POSTGRES }, () => {
  const database = new CounterDatabase()

  it('run as their pages say', async (t) => {
    const built = { PYTHONPATH: emptyFolder() }
    await shell(
      `pip wheel --no-deps --wheel-dir "$PYTHONPATH" ./python
      pip install --no-deps --target "$PYTHONPATH" "$PYTHONPATH"/*.whl
      go -C examples/service build -ldflags=-w -o "$PYTHONPATH" .`,
      built,
    )
    await database.pool.query(
      'drop table if exists shipments, lockkeeper_fences; create table shipments (id serial, order_id int)',
    )
    await using cluster = await LocalCluster.start({ nodes: 3 })
    await using keeper = await connect(cluster.addresses, {
      ttlMs: STEP_MS_MAX,
      connectTimeoutMs: STEP_MS_MAX,
    })
    const env = { ...built, LOCKKEEPER_ADDRESSES: cluster.addresses, DATABASE_URL: database.url }
    const charge = async (args: string) =>
      (await shell(`python celery_shop.py ${args}`, env, EXAMPLES)).trim()
    const holderOf = async (report: number) => (await keeper.get(`reports/${report}`)).holders[0]?.token
    const untilFree = async (report: number) =>
      (await keeper.lock(`reports/${report}`, { waitMs: STEP_MS_MAX })).release()

    await using celery = new ExampleApplication(CELERY, env)
    const servers: ExampleApplication[] = []
    const inEach = <T>(step: (server: ExampleApplication, k: number) => Promise<T>) =>
      Promise.all(servers.map(step))
    t.after(() => inEach((server) => server[Symbol.asyncDispose]()))
    for (const [k, command] of SERVERS.entries()) {
      servers.push(new ExampleApplication(command, env))
      await servers[k]!.ship(k)
    }
    await celery.logged(/ready\./)

    await t.test('release the locks of cancelled downloads', async () => {
      await inEach(async (server, k) => {
        for (let round = 0; round < 5; round++) (await server.download(k)).destroy()
        await untilFree(k)
      })
    })

    await t.test('keep their locks when the leader is killed', async () => {
      assert.equal(await charge('1 0'), 'charged 19.90')
      const downloads = await inEach((server, k) => server.download(k))
      const tokens = await inEach((_, k) => holderOf(k))
      const slow = charge('2 600')
      await celery.logged(/charging order 2/)
      await (await cluster.leader()).kill()
      assert.equal(await slow, 'SoftTimeLimitExceeded: unknown')
      assert.deepEqual(await inEach((_, k) => holderOf(k)), tokens)
      for (const download of downloads) download.destroy()
      await inEach((_, k) => untilFree(k))
      await inEach((server) => server.ship(42))
      assert.equal((await database.pool.query('select from shipments')).rowCount, 2 * servers.length)
    })

    await t.test('do not charge again after a time limit', async () => {
      assert.equal(await charge('2 0'), 'NoResultError: unknown')
      assert.deepEqual(celery.stderr.match(/charging order \d/g), ['charging order 1', 'charging order 2'])
    })

    await t.test('close their sessions after SIGTERM', async () => {
      const downloads = await inEach((server, k) => server.download(k))
      for (const application of [celery, ...servers]) application.signal('SIGTERM')
      for (const download of downloads) download.destroy()
      for (const application of [celery, ...servers]) await application.ended(STEP_MS_MAX)
      const labels = []
      for await (const { label } of keeper.sessions()) labels.push(label)
      assert.equal(labels.length, 1, labels.join())
    })
  })
})
