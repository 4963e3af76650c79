import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type pg from 'pg'
import { usageOf } from '../../../scripts/measure/bench/peers/process-usage.js'
import { descriptorsOf, withChildren } from '../processes.js'
import type { Application } from './applications.js'
import type { NameAges } from './name-ages.js'
import type { MonthNodes } from './nodes.js'

/** Returns the size of everything that could grow, by its name. What is restarting just now is left out. */
export async function sampleSizes(
  nodes: MonthNodes,
  applications: readonly Application[],
  pool: pg.Pool,
  ages: NameAges,
): Promise<Record<string, number>> {
  const { cluster } = nodes
  const sizes: Record<string, number> = {}
  const processes = [...cluster.nodes, ...applications].filter(({ isRunning }) => isRunning)
  const usage = usageOf(processes.map(({ pid }) => pid!))
  for (const [k, each] of processes.entries()) {
    const name = 'name' in each ? each.name : `node ${each.id}`
    sizes[`MiB of memory of ${name}`] = Math.round(usage[k]!.memoryMiB)
    sizes[`descriptors of ${name}`] = withChildren(each.pid!).flatMap(descriptorsOf).length
  }
  const measure = async (name: string, size: () => Promise<number>) => {
    await size().then(
      (value) => Object.assign(sizes, { [name]: value }),
      () => undefined,
    )
  }
  for (const { id } of cluster.nodes)
    await measure(`MiB on the disk of node ${id}`, async () => mibIn(cluster.dataDirectory(id)))
  for (const table of await tablesOfLockkeeper(pool).catch(() => []))
    await measure(`rows of ${table}`, async () => (await pool.query(`select from ${table}`)).rowCount!)
  await measure('old names in the cluster', async () => {
    const names = (await nodes.list<{ name: string }>('locks')).map(({ name }) => name)
    return ages.countOld(names, performance.now())
  })
  await measure('sessions in the cluster', async () => (await nodes.list('sessions')).length)
  return sizes
}

async function tablesOfLockkeeper(pool: pg.Pool): Promise<string[]> {
  const { rows } = await pool.query("select tablename from pg_tables where tablename like 'lockkeeper%'")
  return rows.map(({ tablename }) => tablename)
}

function mibIn(directory: string): number {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  return Math.round(paths.reduce((sum, path) => sum + statSync(join(directory, path)).size, 0) / 2 ** 20)
}
