/** `npm sbom` knows only what is installed. These documents, in CycloneDX 1.5, also list what is inside the bundles. */

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { mavenGroupOf } from '../build/package/maven-group.js'
import { archiveName } from './archive.js'
import type { ReleasePlan } from './release.js'
import { runtimeModules } from './runtime-modules.js'

interface SbomComponent {
  readonly type: 'library' | 'application'
  readonly name: string
  readonly version: string
  readonly purl: string
  readonly licenses: readonly { readonly expression: string }[]
}

const RUNTIME: SbomComponent = {
  type: 'application',
  name: 'node',
  version: process.versions.node,
  purl: `pkg:generic/node@${process.versions.node}`,
  licenses: [{ expression: 'MIT' }],
}

export function writeSboms({ out, version, home }: ReleasePlan): void {
  const bundled: Record<'client' | 'programs', string[]> = JSON.parse(
    readFileSync('dist/bundled.json', 'utf8'),
  )
  const client = bundled.client.map(componentOf)
  const server = [...bundled.programs, ...runtimeModules()].map(componentOf)
  const write = (name: string, component: SbomComponent, parts: readonly SbomComponent[]): void => {
    const components = [...new Map(parts.map((part) => [part.purl, part])).values()]
    const metadata = { component }
    const document = { bomFormat: 'CycloneDX', specVersion: '1.5', version: 1, metadata, components }
    writeFileSync(join(out, `${name}.cdx.json`), `${JSON.stringify(document, undefined, 2)}\n`)
  }
  write(`lockkeeper-client-${version}`, componentOf('dist/packages/client'), client)
  write(`lockkeeper-${version}`, componentOf('.'), [...server, ...client])
  write(archiveName(version), componentOf('.'), [RUNTIME, ...server])
  const [protobuf] = /(?<=<protobuf\.version>)[^<]+/.exec(
    readFileSync('clients/java/client/pom.xml', 'utf8'),
  )!
  write(`lockkeeper-java-${version}`, jarOf(mavenGroupOf(home), 'lockkeeper-client', version, 'Apache-2.0'), [
    jarOf('com.google.protobuf', 'protobuf-java', protobuf, 'BSD-3-Clause'),
  ])
}

function jarOf(group: string, name: string, version: string, expression: string): SbomComponent {
  const purl = `pkg:maven/${group}/${name}@${version}`
  return { type: 'library', name, version, purl, licenses: [{ expression }] }
}

function componentOf(folder: string): SbomComponent {
  const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`
  return { type: 'library', name, version, purl, licenses: license ? [{ expression: license }] : [] }
}
