import type { NodeProcess } from '../../src/cli/local-cluster/node-process.js'
import { formatDuration } from '../../src/cli/printing/durations.js'
import type { NodeInfo } from '../../src/client/index.js'
import type { WriteResult } from './account.js'
import { lockkeeper, rowsOf } from './command-line.js'
import type { DemoWorker, Participants } from './participants.js'
import { expect, type Reporter } from './reporter.js'

const LOCK = 'orders/42'
const FREE_LOCK = 'orders/43'

interface KilledNode {
  readonly node: NodeProcess
  /** The last entry that it had applied. */
  readonly appliedIndex: number
}

/** What happens in the demo. Each sentence is printed after its claim was checked; if that fails, `run` rejects. */
export class DemoScenario {
  readonly #reporter: Reporter
  readonly #participants: Participants

  constructor(reporter: Reporter, participants: Participants) {
    this.#reporter = reporter
    this.#participants = participants
  }

  async run(): Promise<void> {
    const bensToken = await this.#freezeHolder()
    this.#reporter.heading('3. The leader is killed')
    const grantToAda = this.#participants.ada.call('lock', LOCK)
    const killed = await this.#killLeader(bensToken)
    await this.#passLockOn(bensToken, grantToAda)
    await this.#restartNode(killed)
  }

  /** Ada gets the lock and freezes, and Ben gets it next. Resolves with Ben's token. */
  async #freezeHolder(): Promise<number> {
    const { ada, ben } = this.#participants
    const reporter = this.#reporter
    reporter.heading('2. The holder of a lock freezes')
    const adasToken = await reporter.step(`Ada gets ${LOCK}`, () => ada.call('lock', LOCK))
    reporter.report(
      `Ada acquires the lock ${LOCK}, and gets fencing token ${adasToken}. Ben requests it too, and waits:`,
    )
    const grantToBen = ben.call('lock', LOCK)
    reporter.showCommand('lockkeeper locks', await this.#waitForQueue('Ada', adasToken))

    const balance = await reporter.step('Ada reads the balance', () => ada.call('readBalance', LOCK))
    ada.freeze()
    const frozenAtMs = reporter.elapsedMs
    const lateWrite = ada.call('writeBalance', LOCK, balance - 10)
    reporter.report(
      `Ada reads the balance, ${balance}, and is about to withdraw 10. At this moment her process is frozen (SIGSTOP), as ` +
        'it could be by a long garbage collection or a paused virtual machine.',
    )
    const bensToken = await reporter.step(`Ben gets ${LOCK}`, () => grantToBen)
    expect(bensToken > adasToken, "Ben's token is greater than Ada's", { adasToken, bensToken })
    reporter.report(
      `Ada's session is no longer renewed, and expires. ${this.#since(frozenAtMs)} after she froze, Ben gets the lock, with ` +
        `token ${bensToken}.`,
    )
    await this.#withdraw(30, ben, bensToken)
    await this.#resumeAda(lateWrite, adasToken, bensToken)
    return bensToken
  }

  /** Ada's write is based on an old balance, and the account refuses it. */
  async #resumeAda(lateWrite: Promise<WriteResult>, adasToken: number, bensToken: number): Promise<void> {
    const { ada, ben } = this.#participants
    const reporter = this.#reporter
    const before = await reporter.step('Ben reads the balance', () => ben.call('readBalance', LOCK))
    const isEarly = await Promise.race([
      lateWrite.then(() => true),
      new Promise((resolve) => setImmediate(resolve, false)),
    ])
    expect(!isEarly, 'Ada writes nothing while she is frozen', { isEarly })
    ada.resume()
    const result = await reporter.step('Ada gets a response', () => lateWrite)
    expect(!result.isAccepted && result.greatestToken === bensToken, 'the account refuses her write', result)
    const after = await reporter.step('Ben reads the balance again', () => ben.call('readBalance', LOCK))
    expect(after === before, 'the balance has not changed', { before, after })
    const { state } = await reporter.step('Ada checks her lock', () => ada.call('handle', LOCK))
    expect(state === 'lost', 'her lock is lost', { state })
    reporter.report(
      `Ada resumes. She does not know that she was frozen, and writes her balance with token ${adasToken}. The account ` +
        `refuses it, because it has seen token ${bensToken}. The balance is still ${after}. Without fencing tokens, Ada would ` +
        "have undone Ben's withdrawal.",
    )
  }

  /** Ben holds the lock and Ada waits for it, before and after the change of leader. */
  async #killLeader(bensToken: number): Promise<KilledNode> {
    const { cluster, ben, cleo } = this.#participants
    const reporter = this.#reporter
    await this.#waitForQueue('Ben', bensToken)
    const leader = await reporter.step('there is a leader', () => cluster.leader())
    reporter.report(`Ben holds ${LOCK}, and now Ada waits for it. Node ${leader.id} is the leader.`)

    const { pid } = leader
    const { term, appliedIndex } = await this.#statusOf(leader)
    const killedAtMs = reporter.elapsedMs
    const exit = await reporter.step('the leader ends', () => leader.kill('SIGKILL'))
    expect(exit?.signal === 'SIGKILL', 'the leader ends because of SIGKILL', exit)
    const cleosToken = await reporter.step(`Cleo gets ${FREE_LOCK}`, () => cleo.call('lock', FREE_LOCK))
    const granted = this.#since(killedAtMs)
    expect(cleosToken > bensToken, 'her token is the greatest so far', { bensToken, cleosToken })
    reporter.report(
      `Node ${leader.id} is killed (kill -9 ${pid}). Cleo immediately requests another lock, ${FREE_LOCK}, and gets it ` +
        `${granted} after the kill. That includes the election of a new leader.`,
    )
    const newLeader = await reporter.step('there is another leader', () => cluster.leader())
    const { term: newTerm } = await this.#statusOf(newLeader)
    expect(newTerm > term, 'it was elected after the kill', { term, newTerm })
    const handle = await reporter.step('Ben checks his lock', () => ben.call('handle', LOCK))
    const isHeld = handle.state === 'held' && handle.token === bensToken && !handle.states.includes('lost')
    expect(isHeld, 'Ben has held the lock all the time', handle)
    await this.#waitForQueue('Ben', bensToken)
    reporter.report(
      `Node ${newLeader.id} is the new leader. Ben has held his lock all the time, still with token ${bensToken}, and Ada is ` +
        'still next in the queue.',
    )
    return { node: leader, appliedIndex }
  }

  async #passLockOn(bensToken: number, grantToAda: Promise<number>): Promise<void> {
    const { ada, ben, cleo } = this.#participants
    const reporter = this.#reporter
    await this.#withdraw(30, ben, bensToken)
    const releasedAtMs = reporter.elapsedMs
    const outcome = await reporter.step('Ben releases the lock', () => ben.call('release', LOCK))
    expect(outcome === 'released', "Ben's release is confirmed", { outcome })
    const adasToken = await reporter.step(`Ada gets ${LOCK}`, () => grantToAda)
    expect(adasToken > bensToken, "Ada's token is greater than Ben's", { adasToken, bensToken })
    reporter.report(
      `Ben releases the lock. ${this.#since(releasedAtMs)} later Ada gets it, with token ${adasToken}.`,
    )
    await this.#withdraw(10, ada, adasToken)
    const outcomes = await reporter.step('Ada and Cleo release their locks', () =>
      Promise.all([ada.call('release', LOCK), cleo.call('release', FREE_LOCK)]),
    )
    expect(
      outcomes.every((each) => each === 'released'),
      'their releases are confirmed',
      outcomes,
    )
  }

  async #restartNode({ node, appliedIndex }: KilledNode): Promise<void> {
    const { cluster, account } = this.#participants
    const reporter = this.#reporter
    reporter.heading('4. The killed node rejoins')
    const leader = await reporter.step('there is a leader', () => cluster.leader())
    const { commitIndex } = await this.#statusOf(leader)
    expect(commitIndex > appliedIndex, 'the cluster continued without it', { appliedIndex, commitIndex })
    const startedAtMs = reporter.elapsedMs
    await reporter.step(`node ${node.id} is ready`, () => node.start())
    await reporter.waitFor(`node ${node.id} catches up`, async () => {
      const status = await cluster.status(node.id)
      return status !== undefined && status.appliedIndex >= commitIndex ? status : undefined
    })
    reporter.report(
      `Node ${node.id} is started again. After ${this.#since(startedAtMs)} it has caught up: it had applied log entry ` +
        `${appliedIndex} when it was killed, and now has entry ${commitIndex}.`,
    )
    const table = await reporter.waitFor('all three nodes answer as one cluster', async (signal) => {
      const output = await lockkeeper(cluster.addresses, ['status'], signal)
      const members = rowsOf(output).filter(({ ROLE }) => ROLE === 'leader' || ROLE === 'follower')
      return members.length === cluster.nodes.length ? output : undefined
    })
    reporter.showCommand('lockkeeper status', table)

    const writes = await reporter.step('the account has its history', () => account.call('history'))
    const tokens = writes.map(({ token }) => token)
    expect(
      tokens.every((token, k) => k === 0 || token >= tokens[k - 1]!),
      'the account has accepted no late write',
      tokens,
    )
    const balances = writes.slice(1).map(({ by, balance, token }) => `${balance} (${by}, token ${token})`)
    reporter.report(`The balance of the account was ${writes[0]!.balance}, then ${balances.join(', then ')}.`)
  }

  /** Waits until one worker waits for the lock that `holder` has. Resolves with the table of locks. */
  #waitForQueue(holder: string, token: number): Promise<string> {
    return this.#reporter.waitFor(`one worker waits for the lock of ${holder}`, async (signal) => {
      const output = await lockkeeper(this.#participants.cluster.addresses, ['locks'], signal)
      const row = rowsOf(output).find(({ NAME }) => NAME === LOCK)
      const isQueued = row?.HOLDER === holder && row.TOKEN === String(token) && row.WAITING === '1'
      return isQueued ? output : undefined
    })
  }

  async #withdraw(amount: number, worker: DemoWorker, token: number): Promise<void> {
    const { name } = worker
    const reporter = this.#reporter
    const before = await reporter.step(`${name} reads the balance`, () => worker.call('readBalance', LOCK))
    const after = before - amount
    const result = await reporter.step(`${name} writes the balance`, () =>
      worker.call('writeBalance', LOCK, after),
    )
    expect(result.isAccepted, `the account accepts ${name}'s write`, result)
    reporter.report(
      `${name} withdraws ${amount}. The account accepts the write with token ${token}: the balance is now ${after}.`,
    )
  }

  #statusOf({ id }: NodeProcess): Promise<NodeInfo> {
    const { cluster } = this.#participants
    return this.#reporter.waitFor(`node ${id} reports its status`, () => cluster.status(id))
  }

  #since(startMs: number): string {
    return formatDuration(this.#reporter.elapsedMs - startMs)
  }
}
