import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../recordings.js'

const FACTS =
  /(?:table|procedure|function) [\w .]*?lockkeeper_\w+ ?\(.*\)|(?<=errcode = |signal sqlstate )'\w+'/g

/** The table, the routines and the SQLSTATEs of each file in clients/sql. */
export function sqlSurface(): string[] {
  const folder = join(ROOT, 'clients/sql')
  return readdirSync(folder).flatMap((file) =>
    readFileSync(join(folder, file), 'utf8')
      .match(FACTS)!
      .map((fact) => `sql ${file} ${fact.replace('if not exists ', '')}`),
  )
}
