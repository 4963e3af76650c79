/** On these hosts, Maven Central gives each account the namespace of its pages. */
const PAGES: Readonly<Record<string, string>> = {
  'bitbucket.org': 'bitbucket.io',
  'github.com': 'github.io',
  'gitlab.com': 'gitlab.io',
}

/** Returns the group id for a home like `https://HOST/OWNER/REPOSITORY`. Without a home, it names no owner. */
export function mavenGroupOf(home: string): string {
  if (home === '') return 'lockkeeper'
  const { hostname, pathname } = new URL(home.toLowerCase())
  const owners = pathname.match(/[\w.-]+(?=\/.)/g) ?? []
  return [...(PAGES[hostname] ?? hostname).split('.').reverse(), ...owners].join('.')
}
