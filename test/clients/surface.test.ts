import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { RECORDED, releases } from '../releases/recordings.js'
import { clientSurface } from '../releases/surface/other-languages.js'
import { NO_TOOLS, shell } from './tools.js'

const WITHOUT_CLIENTS = ['0.1.0', '0.2.0']

for (const language of ['python', 'go'] as const)
  it(`a program in ${language} finds every name and argument of each release`, {
    skip: NO_TOOLS,
  }, async () => {
    const present = new Set(await clientSurface(language))
    for (const release of releases().filter((version) => !WITHOUT_CLIENTS.includes(version))) {
      const recorded = readFileSync(join(RECORDED, release, `${language}.txt`), 'utf8')
        .trim()
        .split('\n')
      const lost = recorded.filter((line) => !present.has(line))
      assert.deepEqual(
        lost,
        [],
        `these of ${release} are gone; add and deprecate instead:\n${lost.join('\n')}`,
      )
    }
  })

it('the program that lists the Go surface passes go vet', { skip: NO_TOOLS }, async () => {
  assert.equal(await shell('go vet surface/surface.go 2>&1'), '')
})
