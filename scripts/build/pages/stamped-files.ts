import { readFileSync } from 'node:fs'
import type { GeneratedFile } from '../generate/files.js'
import { own } from '../package/manifest.js'
import { mavenGroupOf } from '../package/maven-group.js'

const POM = {
  group: /(?<=<groupId>)[\w.-]+(?=<\/groupId>\s*<artifactId>lockkeeper-)/g,
  version: /(?<=<artifactId>lockkeeper-\w+<\/artifactId>\s*<version>|\/lockkeeper-java-)[\w.-]+(?=<)/g,
}

/** Where other formats repeat a field of package.json. */
const COPIES: Readonly<Record<string, Readonly<Record<string, RegExp>>>> = {
  Dockerfile: { version: /(?<=image\.version=")[^"]*/g, homepage: /(?<=image\.source=")[^"]*/g },
  'clients/java/pom.xml': { ...POM, homepage: /(?<=<url>)[^<]*/g },
  'clients/java/client/pom.xml': POM,
  'clients/java/example/pom.xml': POM,
  'clients/java/spring/pom.xml': POM,
  'clients/java/tests/pom.xml': POM,
  'clients/python/pyproject.toml': { version: /(?<=^version = ")[^"]*/gm },
  'cluster-configs/helm/Chart.yaml': {
    version: /(?<=^(?:version|appVersion): ).*/gm,
    homepage: /(?<=^home: ")[^"]*/gm,
  },
  'cluster-configs/helm/values.yaml': { version: /(?<=repository: lockkeeper\n {2}tag: ).*/g },
  'cluster-configs/kubernetes.yaml': { version: /(?<=image: lockkeeper:).*/g },
  'cluster-configs/sidecar/kubernetes.yaml': { version: /(?<=image: lockkeeper:).*/g },
  'docs/operate/kubernetes.md': { version: /(?<=image\.tag=)[\w.-]+/g },
  'docs/use/java.md': {
    group: new RegExp(`${POM.group.source}|[\\w.-]+(?=:lockkeeper-client:)`, 'g'),
    version: new RegExp(`${POM.version.source}|(?<=:lockkeeper-client:|/lockkeeper-java-)[\\w.-]+(?=")`, 'g'),
  },
}

/** The files that repeat the version or the home of the project, as they should be. */
export function stampedFiles(): GeneratedFile[] {
  const fields = { ...own, group: mavenGroupOf(own.homepage) }
  return Object.entries(COPIES).map(([path, places]) => {
    let text = readFileSync(path, 'utf8')
    for (const [field, place] of Object.entries(places)) {
      if (text.search(place) < 0)
        throw new Error(`${path} has no place for the ${field}; correct stamped-files.ts`)
      text = text.replace(place, () => fields[field])
    }
    return { path, text }
  })
}

/** Returns the manifest with the `repository` and `bugs` of its home, or without them if it has none. */
export function withLinks({ repository: _, bugs: __, ...manifest }: Record<string, unknown>): object {
  const { name, version, description, homepage } = manifest
  if (!homepage) return manifest
  const links = {
    repository: { type: 'git', url: `git+${homepage}.git` },
    bugs: { url: `${homepage}/issues` },
  }
  return { name, version, description, homepage, ...links, ...manifest }
}
