import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { RECORDED, releases } from '../releases/recordings.js'
import { javaSurface } from '../releases/surface/java.js'
import { clientSurface } from '../releases/surface/other-languages.js'
import { NO_TOOLS, shell } from './tools.js'

const WITHOUT_CLIENTS = ['0.1.0', '0.2.0']
const WITHOUT_JAVA = [...WITHOUT_CLIENTS, '0.3.0', '0.4.0']

function recordings(language: string, except: readonly string[]): string[] {
  return releases()
    .filter((release) => !except.includes(release))
    .map((release) => join(RECORDED, release, `${language}.txt`))
}

/** No program can name the parameter of an option in Go, so its type may change. */
const withOpaqueOption = (line: string): string => line.replace(/^(lockkeeper\.Option: func)\(\S+\)/, '$1(…)')

function assertKept(surface: readonly string[], files: readonly string[]): void {
  const present = surface.map(withOpaqueOption)
  for (const file of files) {
    const recorded = readFileSync(file, 'utf8').trim().split('\n')
    const lost = recorded.filter((line) => !present.includes(withOpaqueOption(line)))
    assert.deepEqual(lost, [], `these of ${file} are gone; add and deprecate instead:\n${lost.join('\n')}`)
  }
}

for (const language of ['python', 'go'] as const)
  it(`a program in ${language} finds every name and argument of each release`, {
    skip: NO_TOOLS,
  }, async () => {
    assertKept(await clientSurface(language), recordings(language, WITHOUT_CLIENTS))
  })

it('a program in Java finds every type and method that was recorded', { skip: NO_TOOLS }, async () => {
  assertKept(await javaSurface(), recordings('java', WITHOUT_JAVA))
})

it('the program that lists the Go surface passes go vet', { skip: NO_TOOLS }, async () => {
  assert.equal(await shell('go vet surface/surface.go 2>&1'), '')
})
