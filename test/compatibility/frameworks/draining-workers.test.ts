// runner: full-only
import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, writeFileSync } from 'node:fs'
import { get, type IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { after, before, describe, it } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { CLIENT_TOOLS, CLIENTS_ENVIRONMENT } from '../../../scripts/cluster/client-tools.js'
import { graceMs } from '../../../src/cli/jobs/wrapper/margin.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { shell } from '../../clients/tools.js'
import { MAIN } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { Program } from '../../support/harness/program.js'
import { needs } from '../../support/needs.js'

const APPLICATION = `
import os, time

def work():
    print("working", flush=True)
    while not os.path.exists("finish"):
        time.sleep(0.02)
    print("finished", flush=True)

def web(environ, respond):
    work()
    respond("200 OK", [])
    return [b"answered"]
`
const skip = needs('redis-server', join(CLIENT_TOOLS, 'bin/rq'))

describe('after one SIGTERM to its wrapper', { skip, concurrency: 2 }, () => {
  let cluster: LocalCluster
  before(async () => {
    cluster = await LocalCluster.start({ nodes: 1 })
  })
  after(() => cluster.stop())

  function underLock(script: string, cwd: string): Program {
    writeFileSync(join(cwd, 'application.py'), APPLICATION)
    const args = [MAIN, 'lock', cwd, '--connect', cluster.addresses, '--', 'sh', '-c', script]
    return new Program(process.execPath, args, { cwd, env: CLIENTS_ENVIRONMENT })
  }

  async function assertDrains(job: Program, folder: string): Promise<void> {
    await job.line(/^working/)
    job.signal('SIGTERM')
    // The work takes longer than a job would get after a loss.
    await setTimeout(2 * graceMs(10_000))
    writeFileSync(join(folder, 'finish'), '')
    const { stdout, stderr } = await job.ended()
    assert.match(stdout, /^finished/m, stdout + stderr)
  }

  const listens = (path: string) => eventually('it listens', 30_000, () => existsSync(path) || undefined)

  for (const [where, prefix] of Object.entries({ 'as the command': 'exec', 'below a script': '' })) {
    it(`gunicorn answers its request ${where}`, async () => {
      const cwd = mkdtempSync(join(cluster.directory, 'web-'))
      await using job = underLock(`HOME=$PWD ${prefix} gunicorn --bind unix:socket application:web; :`, cwd)
      await eventually('it listens', 30_000, () => job.stderr.includes('Listening') || undefined)
      const response = new Promise<IncomingMessage>((resolve, reject) => {
        get({ socketPath: join(cwd, 'socket') }, resolve).on('error', reject)
      })
      const [answer] = await Promise.all([response.then(text), assertDrains(job, cwd)])
      assert.equal(answer, 'answered')
    })

    it(`RQ finishes its task ${where}`, async () => {
      const cwd = mkdtempSync(join(cluster.directory, 'rq-'))
      const socket = join(cwd, 'socket')
      await using _ = new Program('redis-server', ['--port', '0', '--unixsocket', socket], { cwd })
      await listens(socket)
      await using job = underLock(`${prefix} rq worker --url 'unix://${socket}'; :`, cwd)
      await shell(`rq enqueue --url 'unix://${socket}' application.work`, {}, cwd)
      await assertDrains(job, cwd)
    })
  }
})
