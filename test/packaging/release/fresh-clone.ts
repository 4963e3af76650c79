import assert from 'node:assert/strict'
import { cpSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { CLIENTS_ENVIRONMENT } from '../../../scripts/cluster/client-tools.js'
import { buildJava, emptyFolder, shell } from '../../clients/tools.js'
import { Program } from '../../support/harness/program.js'
import { commitCheckout, run } from '../installing.js'
import { LocalRegistry } from '../local-registry.js'

const RELEASE_MS_MAX = 600_000
/** A test has no network, so the clone gets the tools of this checkout, in the places where it would install them. */
const LEND_TOOLS = `
  tools=scripts/publishing/tools cache=node_modules/.cache
  mkdir -p "$clone/$cache/helm/bin"
  ln -s "$(type -P helm)" "$clone/$cache/helm/bin"
  ln -s "$PWD/$cache"/{java,go,python,jdk} "$clone/$cache"
  cp -a $tools/{node_modules,.venv} "$clone/$tools"
  stamp=$(<$tools/.venv/installed)
  echo "$clone\${stamp#"$PWD"}" >"$clone/$tools/.venv/installed"`

/** Runs scripts/release without the packages of the tests, and without the programs that their runner adds to the PATH. */
export async function releaseFromFreshClone(out: string): Promise<void> {
  using registry = await LocalRegistry.start()
  const clone = emptyFolder()
  const folders = process.env.PATH!.split(delimiter).filter((folder) => !folder.includes('node_modules'))
  const env = {
    ...CLIENTS_ENVIRONMENT,
    ...registry.environment(emptyFolder()),
    PATH: [nodeWithLicence(), ...folders].join(delimiter),
  }
  await commitCheckout(clone)
  await run(['scripts/install'], { cwd: clone, env })
  await buildJava()
  await shell(LEND_TOOLS, { clone }, '.')
  await using release = new Program('scripts/release', ['--out', out], { cwd: clone, env })
  const { code, stdout, stderr } = await release.ended(RELEASE_MS_MAX)
  assert.equal(code, 0, stdout + stderr)
}

/** Some installations of Node.js lack the licence, without which no archive is made. Returns the folder of a copy that has one. */
function nodeWithLicence(): string {
  const prefix = emptyFolder()
  cpSync(process.execPath, join(prefix, 'bin/node'))
  writeFileSync(join(prefix, 'LICENSE'), 'Node.js has its licence in this file.\n')
  return join(prefix, 'bin')
}
