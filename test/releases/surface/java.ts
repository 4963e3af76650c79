import { JAVA_TOOLS } from '../../../scripts/cluster/client-tools.js'
import { buildJava, shell } from '../../clients/tools.js'

const JAVAP = `
  for jar in lib/lockkeeper-{client,spring}-*.jar; do
    javap -protected -cp "$jar" $(jar --list --file "$jar" | sed -n '/[Ii]nternal/d; s/\\.class$//p')
  done`

/** Lists each public type of the jars, each of its supertypes, and each of its members. */
export async function javaSurface(): Promise<string[]> {
  await buildJava()
  const types = (await shell(JAVAP, {}, JAVA_TOOLS)).matchAll(
    /^public .*?(class|interface) (\S+)(.*) \{\n([^}]*)/gm,
  )
  const lines = [...types].flatMap(([, kind, name, parents, members]) =>
    [
      kind!,
      ...(parents!.match(/\w+\.[^ ,]+/g) ?? []).map((parent) => `is ${parent}`),
      ...(members!.match(/\w.*(?=;)/g) ?? []),
    ].map((fact) => `${name}: ${fact.replace('synchronized ', '')}`),
  )
  return lines.sort()
}
