import { join } from 'node:path'
import type { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { RemoteProcess } from '../../src/cli/local-cluster/remote-process.js'
import { formatDuration } from '../../src/cli/printing/durations.js'
import type { AccountMethods } from './account.js'
import { list, type Reporter } from './reporter.js'
import { restrictWorkers } from './roles.js'
import type { WorkerMethods } from './worker.js'

export type DemoWorker = RemoteProcess<WorkerMethods>

export interface Participants {
  readonly cluster: LocalCluster
  readonly account: RemoteProcess<AccountMethods>
  readonly ada: DemoWorker
  readonly ben: DemoWorker
  readonly cleo: DemoWorker
}

/** Of the workers' sessions. Short, so that the demo need not wait long for one to expire. */
const TTL_MS = 3_000

/** Starts the nodes, the account and the workers, and runs `scenario`. Only the nodes continue to run after it. */
export async function withParticipants(
  reporter: Reporter,
  cluster: LocalCluster,
  scenario: (participants: Participants) => Promise<void>,
): Promise<void> {
  await startCluster(reporter, cluster)
  const file = join(cluster.directory, 'account.jsonl')
  await using account = new RemoteProcess<AccountMethods>(
    'the account',
    new URL('./account.js', import.meta.url),
    [file],
  )
  const url = await reporter.step('the account listens', () => account.call('open'))
  const [opening] = await reporter.step('the account has a balance', () => account.call('history'))
  const isSecure = cluster.tls !== ''
  const certificates = isSecure ? await restrictWorkers(reporter, cluster, ['Ada', 'Ben', 'Cleo']) : []
  const startWorker = (name: string, certificate = ''): DemoWorker => {
    const args = [cluster.addresses, name, String(TTL_MS), url, certificate]
    return new RemoteProcess(name, new URL('./worker.js', import.meta.url), args)
  }
  await using ada = startWorker('Ada', certificates[0])
  await using ben = startWorker('Ben', certificates[1])
  await using cleo = startWorker('Cleo', certificates[2])
  const workers = [ada, ben, cleo]
  await reporter.step('each worker has a session', () =>
    Promise.all(workers.map((worker) => worker.call('session'))),
  )
  reporter.report(
    `Three workers, Ada, Ben and Cleo (pids ${list(workers.map(({ pid }) => pid))}), connect to the cluster. If a ` +
      `worker's client sends no renewal for ${formatDuration(TTL_MS)}, its session expires and its locks are released.`,
  )
  reporter.report(
    `The workers share a bank account (pid ${account.pid}) with a balance of ${opening?.balance}. Every read and write carries the ` +
      'fencing token of a lock. The account refuses a write if it has already seen a greater token.',
  )
  await scenario({ cluster, account, ada, ben, cleo })
}

async function startCluster(reporter: Reporter, cluster: LocalCluster): Promise<void> {
  reporter.heading('1. Three nodes form a cluster')
  await reporter.step('three nodes are ready', () => Promise.all(cluster.nodes.map((node) => node.start())))
  const leader = await reporter.step('they elect a leader', () => cluster.leader())
  reporter.report(
    `Three nodes run on this machine (pids ${list(cluster.nodes.map(({ pid }) => pid))}), each with its own data ` +
      `directory. They have elected node ${leader.id} as their leader.`,
  )
}
