import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { brokenLinks } from '../../scripts/publishing/site/links.js'
import { sidebarOf } from '../../scripts/publishing/site/pages.js'
import { files, readText } from './tidy/files.js'

describe('the manual', () => {
  // Installed alerts, messages and packages go on naming these. Add those of each release, and remove none.
  it('keeps the pages and sections that releases refer to', () => {
    const text = readText('test/repository/released-links.txt').replace(/.+/g, '[a release]($&)')
    assert.deepEqual(brokenLinks([...files, { path: 'released-links.md', text }]), [])
  })

  it('has each page once in the sidebar, below five headings', () => {
    const sidebar = sidebarOf(readText('docs/README.md'))
    assert.deepEqual(
      sidebar.map(({ text }) => text),
      ['Start', 'Build', 'Run', 'Look up', 'Change'],
    )
    const listed = JSON.stringify(sidebar).match(/docs\/[^"]+/g)!
    const pages = files.map(({ path }) => path).filter((path) => /^docs\/.+\/.+\.md$/.test(path))
    assert.deepEqual(listed.sort(), pages.sort())
  })
})
