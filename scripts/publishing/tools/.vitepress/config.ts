import { readFileSync } from 'node:fs'
import { slug } from 'github-slugger'
import { defineConfig } from 'vitepress'
import { allowAnyFolder, UNKNOWN_BASE } from './any-folder.js'
import { miniSearch } from './search.js'

// site/site.ts writes this file, and the pages next to it.
const { version, sidebar } = JSON.parse(readFileSync('dist/site.json', 'utf8'))

export default defineConfig({
  title: `Lockkeeper ${version}`,
  description: 'The manual of Lockkeeper, a Raft-replicated lock and coordination cluster.',
  base: process.env.SITE_BASE ?? UNKNOWN_BASE,
  buildEnd: ({ outDir }) => allowAnyFolder(outDir),
  srcDir: 'dist',
  markdown: {
    // The pages are written for GitHub: headings have its anchors, and braces mean nothing.
    anchor: { slugify: slug },
    attrs: { disable: true },
    config: ({ renderer: { rules }, utils: { escapeHtml } }) => {
      const fence = rules.fence!
      rules.code_inline = (tokens, index) => `<code v-pre>${escapeHtml(tokens[index]!.content)}</code>`
      rules.fence = (tokens, index, ...others) => {
        const { info, content } = tokens[index]!
        return info === 'mermaid'
          ? `<Diagram source="${escapeHtml(content)}" />`
          : fence(tokens, index, ...others)
      }
    },
  },
  themeConfig: {
    search: { provider: 'local', options: { miniSearch } },
    outline: [2, 3],
    sidebar,
    nav: [
      { text: 'Manual', link: '/docs/' },
      { text: 'TypeScript API', link: '/api/typescript/index.html', target: '_self' },
      { text: 'Python API', link: '/api/python/lockkeeper.html', target: '_self' },
    ],
  },
})
