import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { eventually } from '../../support/harness/eventually.js'
import { blocksOf, type CodeBlock, commandsIn, outputPattern, sectionsOf } from '../../support/pages.js'
import { Machines } from './machines.js'
import { UsingService } from './service.js'

/** The procedures for Kubernetes need its controllers: see `test/packaging/kubernetes`. */
export const OPERATOR_PAGES = readdirSync('docs/operate')
  .filter((name) => !name.startsWith('kubernetes'))
  .map((name) => `docs/operate/${name}`)
export const NO_LOOPBACK_NETWORK = process.platform !== 'linux' && 'needs the whole loopback network of Linux'

const MAJORITY = 2
const VOTERS_MS_MAX = 60_000

/** Follows the pages for operators word for word, while a service uses the cluster. */
export class OperatorOfManual implements AsyncDisposable {
  readonly machines: Machines
  readonly service: UsingService
  /** While this is true, no client writes to the log between the steps. */
  isIdle = false

  static async start(): Promise<OperatorOfManual> {
    return new OperatorOfManual(await Machines.start())
  }

  private constructor(machines: Machines) {
    this.machines = machines
    this.service = new UsingService(machines)
  }

  /** Sets up three nodes with TLS and roles. */
  async setUp(): Promise<void> {
    await this.follow('Setting up')
    await this.follow('Control access')
    await this.follow('Enable it in an existing cluster')
    await this.service.stop()
    this.service.isRestricted = true
    await this.service.check()
  }

  /**
   * Runs the steps of a section, or all its blocks if it has no steps. After each one, clients must be served if a majority runs.
   *
   * @param adapt changes what an operator would change, such as the number of a node
   */
  async follow(heading: string, adapt = (code: string) => code): Promise<void> {
    const page = OPERATOR_PAGES.find((each) =>
      sectionsOf(each).some((section) => section.heading === heading),
    )
    assert.ok(page !== undefined, `no page has the section "${heading}"`)
    const blocks = blocksOf(page, { heading })
    const steps = blocks.filter(({ step }) => step !== undefined)
    for (const block of steps.length > 0 ? steps : blocks)
      try {
        await this.#perform({ ...block, code: adapt(block.code) })
        if (!this.isIdle && this.machines.runningNodes >= MAJORITY) await this.service.check()
      } catch (cause) {
        throw new Error(`step ${block.step ?? 1} of "${heading}" in ${page} has failed`, { cause })
      }
  }

  /** Resolves when these are all the members, and each is a connected voter. */
  async seesVoters(...nodes: string[]): Promise<void> {
    const rows = nodes.map((node) => ` *${node} +(leader|voter) .* yes`)
    const table = new RegExp(`^NODE.*\n${rows.join('\n')}$`)
    await eventually(
      `the voters are ${nodes}`,
      VOTERS_MS_MAX,
      async () => table.test(await this.machines.run('lockkeeper members')) || undefined,
    )
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using _ = this.machines
    await this.service.stop()
  }

  /** Saves a file, or runs commands. If the page shows their output, it must be right. */
  async #perform(block: CodeBlock): Promise<void> {
    if (block.file !== undefined) this.machines.save(block.file, block.code)
    else if (block.language !== 'console') await this.machines.run(block.code)
    else
      for (const { command, lines } of commandsIn(block))
        assert.match(await this.machines.run(command), outputPattern(lines))
  }
}
