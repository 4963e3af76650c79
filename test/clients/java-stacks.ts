/** Runs programs that use the Java client together with other libraries and tools. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { JAVA_TOOLS } from '../../scripts/cluster/client-tools.js'
import { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { version } from '../../src/platform/version.js'
import { LEFT_TO_FULL_RUN } from '../support/full-run.js'
import type { CounterDatabase } from './counters.js'
import { emptyFolder, JAVA_OPTIONS, pathWithCommand, shell } from './tools.js'

/** The name of a package follows. */
export const JUNIT =
  'org.junit.platform.console.ConsoleLauncher execute --fail-if-no-tests --disable-banner --disable-ansi-colors --select-package'

/** This program prints `has a token: true`. */
export const SHIP = `package shop;
public class Ship {
  public static void main(String[] arguments) throws Exception {
    var settings = lockkeeper.Keeper.settings().connectTimeout(java.time.Duration.ofMinutes(1));
    try (var keeper = settings.connect(); var lock = keeper.lock("of a module")) {
      System.out.println("has a token: " + (lock.token() > 0));
    }
  }
}`

export const jarOf = (name: 'client' | 'spring'): string =>
  join(JAVA_TOOLS, `lib/lockkeeper-${name}-${version}.jar`)

export const SHOP_CLASS_PATH = ['classes', 'test-classes', 'dependency/*'].map((part) =>
  join(JAVA_TOOLS, 'shop', part),
)

let databases = 0

/** Flyway refuses a database that has a table. */
export async function emptyDatabase(server: CounterDatabase): Promise<{ url: string; jdbcUrl: string }> {
  const name = `shop${++databases}`
  await server.pool.query(`create database ${name}`)
  const url = new URL(server.url)
  url.pathname = name
  return { url: url.href, jdbcUrl: `jdbc:postgresql://${url.host}/${name}?user=postgres` }
}

/** Runs the JUnit tests of the example with the libraries of this class path. */
export async function runStackTests(server: CounterDatabase, classPath: string[], env = {}): Promise<void> {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  const filter = LEFT_TO_FULL_RUN ? '--exclude-tag slow' : ''
  const output = await shell(
    `java '${JAVA_OPTIONS.join("' '")}' -Xmx128m -cp "$path" ${JUNIT} stack ${filter}`,
    {
      path: classPath.join(':'),
      LOCKKEEPER_ADDRESSES: cluster.addresses,
      SPRING_DATASOURCE_URL: (await emptyDatabase(server)).jdbcUrl,
      PATH: pathWithCommand(),
      ...env,
    },
  )
  // Spring logs each connection that the idle timeout has ended.
  console.log(output.slice(output.indexOf('╷'), output.lastIndexOf(']\n\n') + 1))
}

/** Compiles the module `shop`, and runs a script that finds it and the client in `$modules`. */
export function runModule(script: string, addresses: string): Promise<string> {
  const folder = emptyFolder()
  mkdirSync(join(folder, 'shop'))
  writeFileSync(join(folder, 'module-info.java'), 'module shop { requires lockkeeper.client; }')
  writeFileSync(join(folder, 'shop/Ship.java'), SHIP)
  return shell(
    `javac -J-XX:TieredStopAtLevel=1 --module-path "$client" -d out module-info.java shop/Ship.java\n${script}`,
    { client: jarOf('client'), modules: `out:${jarOf('client')}`, LOCKKEEPER_ADDRESSES: addresses },
    folder,
  )
}
