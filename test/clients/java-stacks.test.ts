// runner: full-only

import assert from 'node:assert/strict'
import { cpSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { before, describe, it } from 'node:test'
import { pathToFileURL } from 'node:url'
import { CLIENTS, JAVA_TOOLS } from '../../scripts/cluster/client-tools.js'
import { version } from '../../src/platform/version.js'
import { NO_POSTGRES } from '../compatibility/guards/database-server.js'
import { needs } from '../support/needs.js'
import { blocksOf } from '../support/pages.js'
import { CounterDatabase } from './counters.js'
import { JUNIT, jarOf, runStackTests, SHIP, SHOP_CLASS_PATH } from './java-stacks.js'
import { buildJava, emptyFolder, NO_TOOLS, pathWithCommand, shell } from './tools.js'

const REPOSITORY = join(JAVA_TOOLS, 'repository')
const MAVEN = 'MAVEN_OPTS=-XX:TieredStopAtLevel=1 mvn --quiet --batch-mode'
const blockOf = (language: string) => blocksOf('docs/use/java.md', { language })[0]!.code

/** Returns a project into which the release was unpacked. Its path has a space. */
function projectWith(files: Record<string, string>): string {
  const project = join(emptyFolder(), 'my shop')
  cpSync(join(JAVA_TOOLS, 'release'), join(project, `lockkeeper-java-${version}`), { recursive: true })
  for (const [name, text] of Object.entries({ ...files, 'app/src/main/java/shop/Ship.java': SHIP })) {
    mkdirSync(dirname(join(project, name)), { recursive: true })
    writeFileSync(join(project, name), text)
  }
  return project
}

describe('the Java client', { skip: NO_TOOLS || NO_POSTGRES }, () => {
  const database = new CounterDatabase()
  before(buildJava)

  it('passes the tests of the example with Spring Boot 3, jOOQ and Liquibase', async () => {
    const folder = emptyFolder()
    const classPath = [folder, join(folder, 'lib/*'), jarOf('client'), jarOf('spring')]
    await shell(
      `${MAVEN} -Dmaven.repo.local="$repository" --file boot3/libraries.xml dependency:copy-dependencies -DoutputDirectory="$folder/lib"
      javac -proc:none -parameters -cp "$path" -d "$folder" src/test/java/stack/*.java boot3/stack/*.java
      cp src/main/resources/application.properties boot3/changelog.sql "$folder"`,
      { folder, repository: REPOSITORY, path: classPath.join(':') },
      join(CLIENTS, 'java/example'),
    )
    await runStackTests(database, classPath, { SPRING_LIQUIBASE_CHANGELOG: 'classpath:changelog.sql' })
  })

  it('passes the test with H2 of the page on Spring, one with mocks, and a transactional one', async () => {
    await shell(`java -XX:TieredStopAtLevel=1 -cp "$path" ${JUNIT} shop`, {
      path: SHOP_CLASS_PATH.join(':'),
      PATH: pathWithCommand(),
    })
  })

  it('is found by a module of a Maven build, also from the folder of that module', async () => {
    const id = '<groupId>shop</groupId><artifactId>shop</artifactId><version>1</version>'
    const pom = (text: string) => `<project><modelVersion>4.0.0</modelVersion>${text}</project>`
    const project = projectWith({
      'pom.xml': pom(
        `${id}<packaging>pom</packaging><modules><module>app</module></modules>${blockOf('xml')}`,
      ),
      'app/pom.xml': pom(`<parent>${id}</parent><artifactId>app</artifactId>`),
      '.mvn/maven.config': '',
      // Maven finds its plugins in this folder, which has no jar of ours.
      'app/settings.xml': `<settings><localRepository>local</localRepository><mirrors><mirror>
        <id>plugins</id><mirrorOf>external:*</mirrorOf><url>${pathToFileURL(REPOSITORY)}</url>
      </mirror></mirrors></settings>`,
    })
    const plugin = readdirSync(join(REPOSITORY, 'org/apache/maven/plugins/maven-compiler-plugin'))
    await shell(
      `${MAVEN} --settings settings.xml --global-settings settings.xml org.apache.maven.plugins:maven-compiler-plugin:$plugin:compile`,
      { plugin: plugin.findLast((each) => /^\d/.test(each)) },
      join(project, 'app'),
    )
    assert.ok(existsSync(join(project, 'app/target/classes/shop/Ship.class')))
  })

  it('is found by a subproject of a Gradle build', { skip: needs('gradle') }, async () => {
    const project = projectWith({
      'settings.gradle': 'include("app")',
      'app/build.gradle': `plugins { id("java") }\n${blockOf('groovy')}`,
    })
    await shell('gradle --quiet --offline --no-daemon --gradle-user-home home compileJava', {}, project)
    assert.ok(existsSync(join(project, 'app/build/classes/java/main/shop/Ship.class')))
  })
})
