import { constants, existsSync, renameSync } from 'node:fs'
import fs, { type FileHandle } from 'node:fs/promises'
import { createRequire, syncBuiltinESMExports } from 'node:module'
import { basename, dirname, join, relative } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { Level } from 'level'
import { type Database, type DatabaseBatch, openLevel } from '../../../src/storage/leveldb/database.js'

/** What a power cut may leave of a directory. */
export interface Cut {
  /** After which step it was cut, and what was lost. */
  readonly name: string
  readonly directory: string
  /** The work was complete: its effects must be there. */
  readonly isAfterwards: boolean
  /** What `progress` returned just before the cut. */
  readonly progress: number
}

interface Rename {
  readonly from: string
  readonly to: string
  /** The durable content of the segment that had this name. */
  readonly replaced: Buffer | undefined
}

/** A value that was put without `sync`. LevelDB may lose it, and keep later ones. */
interface LosablePut {
  readonly location: string
  readonly key: string
  readonly before: Buffer | undefined
}

type Options = { readonly sync?: boolean } | undefined

/** The prototype of the batches of `level`, which does not export it. */
const CHAINED_BATCH: { _write(options: Options): Promise<void> } = createRequire(import.meta.url)(
  'classic-level/chained-batch.js',
).ChainedBatch.prototype

/**
 * Does `work` on `directory`, and returns what a power cut after each of its steps may leave: without everything that was not
 * synced, without renames whose directory was not synced (all of them, and each of them), and without values that were put
 * without `sync`, although later changes are there. A rename is durable once either of its directories is synced, as with a
 * journal. LevelDB itself syncs its tables and manifests, and the part of its logs that is written with `sync`. Removals are
 * taken to be durable.
 */
export async function powerCuts(
  directory: string,
  work: () => Promise<void>,
  progress = () => 0,
): Promise<Cut[]> {
  const recorder = new Recorder(directory, progress)
  await recorder.begin()
  try {
    await work()
  } finally {
    recorder.end()
  }
  await recorder.cut('the end', true)
  return recorder.cuts
}

class Recorder {
  readonly cuts: Cut[] = []
  readonly #directory: string
  /** The durable content of LevelDB's logs, and of the files that Node.js writes. */
  #synced = new Map<string, Buffer>()
  #renames: Rename[] = []
  /** New segments whose directory was not synced. */
  #created: string[] = []
  #losable: LosablePut[] = []
  /** Open files, with their present paths. */
  readonly #opened: { path: string }[] = []
  readonly #restore: (() => void)[] = []
  #step = 0
  #cutting = Promise.resolve()

  constructor(
    directory: string,
    readonly progress: () => number,
  ) {
    this.#directory = directory
  }

  async begin(): Promise<void> {
    for (const file of await filesIn(this.#directory)) this.#synced.set(file, await fs.readFile(file))
    await this.#recordSyncedWrites()
    this.#recordFiles()
    this.#recordDatabases()
  }

  end(): void {
    for (const restore of this.#restore.reverse()) restore()
    syncBuiltinESMExports()
  }

  /** One at a time, also after steps that overlap. */
  cut(step: string, isAfterwards = false): Promise<void> {
    // No start looks into a disk that is being built. What it has not synced is still lost in the later cuts.
    if (step.includes(' unfinished/')) return this.#cutting
    this.#cutting = this.#cutting.then(() => this.#cut(step, isAfterwards))
    return this.#cutting
  }

  async #cut(step: string, isAfterwards: boolean): Promise<void> {
    const renames = this.#renames
    const progress = this.progress()
    const variants: [lost: string, lostRenames: readonly Rename[], lostPuts: readonly LosablePut[]][] = [
      ['nothing', [], []],
    ]
    if (renames.length > 0) variants.push(['renames', renames, []])
    if (renames.length > 1)
      for (const each of renames) variants.push([`rename to ${basename(each.to)}`, [each], []])
    if (this.#losable.length > 0) variants.push(['puts', [], this.#losable])
    this.#step++
    for (const [lost, lostRenames, lostPuts] of variants) {
      const directory = join(`${this.#directory}.cuts`, String(this.cuts.length))
      await this.#leave(directory, lostRenames, lostPuts)
      this.cuts.push({
        name: `step ${this.#step}, ${step}, lost: ${lost}`,
        directory,
        isAfterwards,
        progress,
      })
    }
  }

  /** The file may have been opened before the recording began, so the kernel is asked for its path and its flags. */
  async #recordSyncedWrites(): Promise<void> {
    const recorder = this
    await using some = await fs.open('.')
    const { writev } = some
    this.#replace(
      Object.getPrototypeOf(some),
      'writev',
      async function (this: FileHandle, parts: Buffer[], at: number) {
        const result = await writev.call(this, parts, at)
        const flags = /flags:\s+(\d+)/.exec(await fs.readFile(`/proc/self/fdinfo/${this.fd}`, 'utf8'))![1]!
        if (Number.parseInt(flags, 8) & constants.O_DSYNC)
          await recorder.#hasSynced(await fs.readlink(`/proc/self/fd/${this.fd}`))
        return result
      },
    )
  }

  #recordFiles(): void {
    const { rm, open } = fs
    this.#replace(fs, 'rename', async (from: string, to: string) => {
      // The log renames in the background, while the cut after another step may be in progress.
      for (let awaited: unknown; awaited !== this.#cutting; await awaited) awaited = this.#cutting
      const replaced = to.endsWith('.segment') && existsSync(to) ? this.#synced.get(to) : undefined
      renameSync(from, to)
      await this.#hasRenamed({ from, to, replaced })
    })
    this.#replace(fs, 'rm', async (path: string, options: object) => {
      await rm(path, options)
      if (this.#isInside(path)) await this.cut(`removal of ${this.#nameOf(path)}`)
    })
    this.#replace(fs, 'open', async (path: string, flags?: string | number) => {
      const handle = await open(path, flags)
      const has = (flag: number): boolean => typeof flags === 'number' && (flags & flag) !== 0
      if (String(flags).startsWith('w') || has(constants.O_TRUNC)) this.#synced.set(path, NOTHING)
      if (has(constants.O_CREAT) && path.endsWith('.segment')) this.#created.push(path)
      const opened = { path }
      this.#opened.push(opened)
      const { sync, datasync } = handle
      for (const [name, original] of Object.entries({ sync, datasync }))
        this.#replace(handle, name, async () => {
          await original.call(handle)
          await this.#hasSynced(opened.path)
        })
      return handle
    })
    syncBuiltinESMExports()
  }

  #recordDatabases(): void {
    const recorder = this
    const prototype = Level.prototype as unknown as Database
    const { put, batch, clear } = prototype as unknown as Record<
      string,
      (...args: unknown[]) => Promise<void>
    >
    this.#replace(
      prototype,
      'put',
      async function (this: Database, key: string, value: Buffer, options: Options) {
        const before = await this.get(key)
        await put!.call(this, key, value, options)
        await recorder.#hasWritten(this.location, options, { location: this.location, key, before })
      },
    )
    this.#replace(prototype, 'clear', async function (this: Database, options: object) {
      await clear!.call(this, options)
      await recorder.#hasWritten(this.location, undefined)
    })
    this.#replace(prototype, 'batch', function (this: Database, changes?: unknown, options?: Options) {
      if (changes === undefined) return batch!.call(this)
      return batch!.call(this, changes, options).then(() => recorder.#hasWritten(this.location, options))
    })
    // Not for each new batch: one may be used again.
    const { _write } = CHAINED_BATCH
    this.#replace(CHAINED_BATCH, '_write', async function (this: DatabaseBatch, options: Options) {
      await _write.call(this, options)
      await recorder.#hasWritten(this.db.location, options)
    })
  }

  async #hasWritten(location: string, options: Options, put?: LosablePut): Promise<void> {
    if (!this.#isInside(location)) return
    const newestLog = (await filesIn(location)).filter(isLog).sort().at(-1)!
    if (options?.sync) {
      // Together with everything that was written to this log before.
      this.#synced.set(newestLog, await fs.readFile(newestLog))
      this.#losable = this.#losable.filter((each) => each.location !== location)
    } else if (put !== undefined) this.#losable.push(put)
    await this.cut(`${options?.sync ? 'synced write' : 'write'} to ${this.#nameOf(location)}`)
  }

  async #hasSynced(path: string): Promise<void> {
    if (!this.#isInside(path)) return
    this.#created = this.#created.filter((file) => dirname(file) !== path)
    if ((await fs.stat(path)).isDirectory())
      this.#renames = this.#renames.filter(({ from, to }) => dirname(from) !== path && dirname(to) !== path)
    else this.#synced.set(path, await fs.readFile(path))
    await this.cut(`sync of ${this.#nameOf(path)}`)
  }

  async #hasRenamed({ from, to, replaced }: Rename): Promise<void> {
    if (!this.#isInside(from)) return
    this.#renames.push({ from, to, replaced })
    this.#synced.delete(to)
    const moved = (path: string) => (isWithin(path, from) ? join(to, relative(from, path)) : path)
    this.#synced = new Map([...this.#synced].map(([path, bytes]) => [moved(path), bytes]))
    for (const each of this.#opened) each.path = moved(each.path)
    await this.cut(`rename to ${this.#nameOf(to)}`)
  }

  async #leave(at: string, renames: readonly Rename[], puts: readonly LosablePut[]): Promise<void> {
    await this.#copyTo(at)
    const copyOf = (path: string): string => join(at, relative(this.#directory, path))
    for (const { location, key, before } of puts) await takeBack(copyOf(location), key, before)
    if (puts.length === 0) await this.#loseUnsynced(at)
    for (const { from, to, replaced } of [...renames].reverse()) {
      if (existsSync(copyOf(from)) || !existsSync(copyOf(to))) continue
      await fs.mkdir(dirname(copyOf(from)), { recursive: true })
      renameSync(copyOf(to), copyOf(from))
      if (replaced !== undefined) await fs.writeFile(copyOf(to), replaced)
    }
  }

  /** As it is at one moment: LevelDB may be replacing a log by a table. */
  async #copyTo(at: string): Promise<void> {
    for (;;) {
      const before = await sizesIn(this.#directory)
      await fs.cp(this.#directory, at, { recursive: true }).catch(ignoreMissing)
      if (isDeepStrictEqual(await sizesIn(this.#directory), before)) return
      await fs.rm(at, { recursive: true, force: true })
    }
  }

  async #loseUnsynced(at: string): Promise<void> {
    for (const copy of await filesIn(at)) {
      const file = join(this.#directory, relative(at, copy))
      const synced = this.#synced.get(file) ?? (isLog(file) ? NOTHING : undefined)
      if (synced !== undefined && isLosable(file)) await fs.writeFile(copy, synced)
      if (this.#created.includes(file)) await fs.unlink(copy)
    }
  }

  #nameOf(path: string): string {
    return relative(this.#directory, path) || 'the directory'
  }

  #isInside(path: string): boolean {
    return isWithin(path, this.#directory)
  }

  #replace(owner: object, name: string, replacement: unknown): void {
    const own = Object.getOwnPropertyDescriptor(owner, name)
    Object.defineProperty(owner, name, {
      value: replacement,
      configurable: true,
      writable: true,
      enumerable: true,
    })
    this.#restore.push(() => {
      if (own === undefined) delete (owner as Record<string, unknown>)[name]
      else Object.defineProperty(owner, name, own)
    })
  }
}

const NOTHING = Buffer.alloc(0)

/** LevelDB syncs its other files by itself. */
function isLosable(file: string): boolean {
  return isLog(file) || /(write-counter|segment)(\.unfinished)?$/.test(file)
}

function isLog(file: string): boolean {
  return /\/\d+\.log$/.test(file)
}

function isWithin(path: string, directory: string): boolean {
  return path === directory || path.startsWith(`${directory}/`)
}

async function filesIn(directory: string): Promise<string[]> {
  if (!existsSync(directory)) return []
  const found = await fs.readdir(directory, { recursive: true, withFileTypes: true })
  return found.filter((each) => each.isFile()).map(({ parentPath, name }) => join(parentPath, name))
}

async function sizesIn(directory: string): Promise<Map<string, number | undefined>> {
  const files = await filesIn(directory)
  return new Map(
    await Promise.all(
      files.map(async (file) => [file, (await fs.stat(file).catch(ignoreMissing))?.size] as const),
    ),
  )
}

function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error
}

async function takeBack(location: string, key: string, before: Buffer | undefined): Promise<void> {
  const database = await openLevel(location, { createIfMissing: false })
  if (before === undefined) await database.del(key)
  else await database.put(key, before)
  await database.close()
}
