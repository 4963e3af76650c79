import { posix } from 'node:path'

interface SidebarSection {
  readonly text: string
  readonly items: readonly (SidebarLink | SidebarSection)[]
}

interface SidebarLink {
  readonly text: string
  readonly link: string
}

/** Code is matched too, so that what looks like a link inside it stays as it is. */
const CODE_OR_LINK = /^ *```[\s\S]*?^ *```|`[^`\n]*`|(?<!!)\[([^[\]]+)\]\((?!\w+:)([^)#\s]+)(#[^)\s]*)?\)/gm

export function isPage(path: string): boolean {
  return path.endsWith('.md') && !path.startsWith('scripts/')
}

export function sitePath(path: string): string {
  return path.replace(/README\.md$/, 'index.md')
}

/** A link to a file that is not a page leads to `sources`. If that is empty, the link becomes text that names the file. */
export function pageForSite(path: string, markdown: string, sources: string): string {
  return markdown
    .replace(/(?<=\b(?:src|srcset)=")(?=docs\/)/g, './')
    .replace(CODE_OR_LINK, (whole, text?: string, link = '', anchor = '') => {
      if (text === undefined) return whole
      const target = posix.join(posix.dirname(path), link)
      if (isPage(target)) return `[${text}](/${sitePath(target)}${anchor})`
      return sources === ''
        ? `<abbr title="${target}">${text}</abbr>`
        : `[${text}](${sources}/${target}${anchor})`
    })
}

/** Reads the headings of docs/README.md, the bold titles of the groups below them, and the links in their lists. */
export function sidebarOf(index: string): SidebarSection[] {
  return index
    .split(/^## /m)
    .slice(1)
    .map((section) => {
      const [ungrouped, ...groups] = section.split(/^\*\*/m)
      return {
        text: section.split('\n')[0]!,
        items: [
          ...linksIn(ungrouped!),
          ...groups.map((group) => ({ text: group.split('**')[0]!, items: linksIn(group) })),
        ],
      }
    })
}

function linksIn(list: string): SidebarLink[] {
  return [...list.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)].map(([, text, link]) => ({
    text: text!,
    link: sitePath(posix.join('/docs', link!)),
  }))
}
