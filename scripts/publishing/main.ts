/** Packs and checks a release, after scripts/release has built it. Its argument is the directory for the files. */

import { createHash } from 'node:crypto'
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { own } from '../build/package/manifest.js'
import { generatedPages } from '../build/pages/pages.js'
import { packArchive } from './archive.js'
import { packGoModule } from './go-module.js'
import { packMavenRepository } from './maven-repository.js'
import { packChart, packNpm, packPython } from './packages.js'
import { packFolder, type ReleasePlan } from './release.js'
import { writeSboms } from './sbom.js'
import { buildSite } from './site/site.js'

const STEPS: Readonly<Record<string, (plan: ReleasePlan) => void | Promise<void>>> = {
  'the version': checkVersion,
  'the npm packages': packNpm,
  'the archive': packArchive,
  'the SBOMs': writeSboms,
  'the Python client': packPython,
  'the Go client': packGoModule,
  'the Java client': packMavenRepository,
  'the chart': packChart,
  'the manual': packManual,
  'the checksums': writeChecksums,
}

function checkVersion({ version, home }: ReleasePlan): void {
  if (home !== '' && !/^https:\/\/[\w./~-]+\w$/.test(home))
    throw new Error(`"homepage" in package.json is "${home}"; write it as https://HOST/OWNER/REPOSITORY`)
  for (const { path, text } of generatedPages())
    if (readFileSync(path, 'utf8') !== text) throw new Error(`${path} is out of date; run: npm run generate`)
  if (!readFileSync('CHANGELOG.md', 'utf8').includes(`\n## ${version}\n`))
    throw new Error(`CHANGELOG.md has no section for ${version}; add it`)
}

function packManual(plan: ReleasePlan): void {
  const name = `lockkeeper-manual-${plan.version}`
  buildSite(plan, join(plan.scratch, name))
  packFolder(plan, name)
}

function writeChecksums({ out }: ReleasePlan): void {
  const lines = readdirSync(out)
    .sort()
    .map(
      (name) =>
        `${createHash('sha256')
          .update(readFileSync(join(out, name)))
          .digest('hex')}  ${name}\n`,
    )
  writeFileSync(join(out, 'SHA256SUMS'), lines.join(''))
}

const target = process.argv[2]!
const scratch = mkdtempSync(join(tmpdir(), 'lockkeeper-release-'))
const plan = { version: own.version, home: own.homepage, scratch, out: join(scratch, 'out') }
try {
  mkdirSync(plan.out)
  for (const [name, step] of Object.entries(STEPS)) {
    console.log(`Preparing ${name}…`)
    await step(plan)
  }
  cpSync(plan.out, target, { recursive: true })
  console.log([`Nothing was published. These files are in ${target}:`, ...readdirSync(target)].join('\n  '))
} catch (error) {
  console.error(`release: ${(error as Error).message}\nThe release was not made.`)
  process.exitCode = 1
} finally {
  rmSync(scratch, { recursive: true })
}
