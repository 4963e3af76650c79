import assert from 'node:assert/strict'
import { it } from 'node:test'
import { javaSurface } from '../releases/surface/java.js'
import { clientSurface } from '../releases/surface/other-languages.js'
import { assertRemovalsAnnounced, recordedSurface } from '../releases/surface/removals.js'
import { NO_TOOLS, shell } from './tools.js'

/** No program can name the parameter of an option in Go, so its type may change. */
const withOpaqueOption = (line: string): string => line.replace(/^(lockkeeper\.Option: func)\(\S+\)/, '$1(…)')

for (const language of ['python', 'go', 'java'] as const)
  it(`a program in ${language} finds every name and argument of the last release, or a step in the changelog`, {
    skip: NO_TOOLS,
  }, async () => {
    const present = await (language === 'java' ? javaSurface() : clientSurface(language))
    assertRemovalsAnnounced(
      recordedSurface(`${language}.txt`).map(withOpaqueOption),
      present.map(withOpaqueOption),
    )
  })

it('the program that lists the Go surface passes go vet', { skip: NO_TOOLS }, async () => {
  assert.equal(await shell('go vet surface/surface.go 2>&1'), '')
})
