import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { JAVA_TOOLS } from '../cluster/client-tools.js'
import { execute, packFolder, type ReleasePlan } from './release.js'

/** The jars are those that the tests use. They come as a repository, so that Maven also finds their sources and Javadoc. */
export function packMavenRepository(plan: ReleasePlan): void {
  const name = `lockkeeper-java-${plan.version}`
  execute(['clients/java/build'])
  cpSync(join(JAVA_TOOLS, 'release'), join(plan.scratch, name), { recursive: true })
  packFolder(plan, name)
}
