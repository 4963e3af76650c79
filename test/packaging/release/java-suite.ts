import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { it } from 'node:test'
import { pathToFileURL } from 'node:url'
import { JAVA_TOOLS } from '../../../scripts/cluster/client-tools.js'
import { version } from '../../../src/platform/version.js'
import { emptyFolder, shell } from '../../clients/tools.js'
import { blocksOf } from '../../support/pages.js'

const PAGE = 'docs/use/java.md'

/** Maven finds its plugins in this folder, which has no jar of ours. */
const SETTINGS = `<settings><localRepository>local</localRepository><mirrors><mirror>
  <id>plugins</id><mirrorOf>external:*</mirrorOf><url>${pathToFileURL(join(JAVA_TOOLS, 'repository'))}</url>
</mirror></mirrors></settings>`

/** Each of the two programs holds a lock, and finds that of the other one taken. */
const JAVA = `class Rival {
  public static void main(String[] arguments) throws Exception {
    try (var keeper = lockkeeper.Keeper.connect(); var lock = keeper.lock("of-java")) {
      System.out.println(keeper.tryLock("of-python").isPresent());
      System.in.read();
    }
  }
}`
const PYTHON = `
import lockkeeper, subprocess
with lockkeeper.connect() as keeper, keeper.lock("of-python"):
    with subprocess.Popen(["java", "Rival"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as java:
        print("java gets mine:", java.stdout.readline().strip())
        print("python gets:", keeper.try_lock("of-java"))
    print("and afterwards:", keeper.try_lock("of-java") is not None)
`

export function javaSuite(release: string, addresses: () => string): void {
  const project = emptyFolder()
  const run = (script: string, env = {}) => shell(script, { release, ...env }, project)

  it('an empty Maven project takes a lock that excludes a Python holder', async () => {
    const files = {
      'pom.xml': `<project>
        <modelVersion>4.0.0</modelVersion><groupId>shop</groupId><artifactId>shop</artifactId><version>1</version>
        ${blocksOf(PAGE, { language: 'xml' })[0]!.code}
      </project>`,
      'settings.xml': SETTINGS,
      'src/main/java/Rival.java': JAVA,
      'holder.py': PYTHON,
    }
    mkdirSync(join(project, 'src/main/java'), { recursive: true })
    for (const [name, text] of Object.entries(files)) writeFileSync(join(project, name), text)
    const plugin = (name: string) => {
      const versions = readdirSync(
        join(JAVA_TOOLS, `repository/org/apache/maven/plugins/maven-${name}-plugin`),
      )
      return `org.apache.maven.plugins:maven-${name}-plugin:${versions.findLast((each) => /^\d/.test(each))}`
    }
    await run(`
      tar -xzf "$release"/lockkeeper-java-*.tar.gz
      MAVEN_OPTS=-XX:TieredStopAtLevel=1 mvn --quiet --batch-mode --settings settings.xml --global-settings settings.xml \\
        ${plugin('compiler')}:compile ${plugin('dependency')}:copy-dependencies
      pip install --no-compile --target python "$release"/*.whl`)
    assert.deepEqual(readdirSync(join(project, 'target/dependency')), [`lockkeeper-client-${version}.jar`])
    const env = {
      LOCKKEEPER_ADDRESSES: addresses(),
      PYTHONPATH: 'python',
      CLASSPATH: 'target/classes:target/dependency/*',
    }
    assert.equal(
      await run('python holder.py', env),
      'java gets mine: false\npython gets: None\nand afterwards: True\n',
    )
  })

  it('the jars have their licences, sources and Javadoc, and no class that could clash', async () => {
    const wanted = {
      [`lockkeeper-client-${version}.jar`]: /^META-INF\/LICENSE$/m,
      [`lockkeeper-client-${version}-sources.jar`]: /\/Keeper\.java/,
      [`lockkeeper-client-${version}-javadoc.jar`]: /\/Keeper\.html/,
      [`lockkeeper-spring-${version}.jar`]: /^META-INF\/LICENSE$/m,
      [`lockkeeper-spring-${version}-sources.jar`]: /\/KeeperLock\.java/,
      [`lockkeeper-spring-${version}-javadoc.jar`]: /\/KeeperLock\.html/,
    }
    const jars = (await run('tar -xvzf "$release"/lockkeeper-java-*.tar.gz')).match(/.*\.jar$/gm)!
    assert.deepEqual(jars.map((jar) => basename(jar)).sort(), Object.keys(wanted).sort())
    for (const jar of jars) {
      const entries = await run(`jar --list --file ${jar}`)
      assert.match(entries, wanted[basename(jar)]!)
      assert.doesNotMatch(entries, /^(?!lockkeeper\/|module-info).*\.class$|^lockkeeper\/v1\/./m)
    }
    const client = jars.find((jar) => jar.endsWith(`client-${version}.jar`))
    assert.match(
      await run(`jar --extract --file ${client} META-INF; cat META-INF/LICENSE-protobuf`),
      /Copyright.*Google.*in binary form/s,
    )
  })
}
