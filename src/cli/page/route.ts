import { useLayoutEffect, useState } from 'preact/hooks'

/** The current view. It is stored in the URL fragment, so that it can be linked to. */
export type PageRoute =
  | { readonly view: 'overview' | 'schedules' | 'sessions' | 'nodes' }
  | { readonly view: 'name' | 'schedule'; readonly name: string }
  | { readonly view: 'session'; readonly id: number }

export function useRoute(): PageRoute {
  const [route, setRoute] = useState(() => routeOf(location.hash))
  useLayoutEffect(() => {
    const follow = (): void => setRoute(routeOf(location.hash))
    addEventListener('hashchange', follow)
    return () => removeEventListener('hashchange', follow)
  }, [])
  return route
}

function routeOf(hash: string): PageRoute {
  const [, view, value = ''] = /^#\/(\w+)(?:\/(.*))?$/.exec(hash) ?? []
  if ((view === 'name' || view === 'schedule') && value !== '') return { view, name: decoded(value) }
  if (view === 'session' && /^[1-9]\d{0,14}$/.test(value)) return { view, id: Number(value) }
  return { view: view === 'schedules' || view === 'sessions' || view === 'nodes' ? view : 'overview' }
}

/** Falls back to the raw text, because people also type names unescaped, such as `100%`. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

/** Keeps a setting of the overview in the URL, so that it survives a reload and the back button. */
export function useParameter(key: string): [value: string, set: (value: string) => void] {
  const parameters = (): URLSearchParams => new URLSearchParams(location.hash.split('?')[1])
  const [, setChanges] = useState(0)
  const set = (value: string): void => {
    const next = parameters()
    if (value === '') next.delete(key)
    else next.set(key, value)
    history.replaceState(null, '', `#/?${next}`.replace(/\?$/, ''))
    setChanges((changes) => changes + 1)
  }
  return [parameters().get(key) ?? '', set]
}

export function linkToName(name: string): string {
  return `#/name/${encodeURIComponent(name)}`
}

export function linkToSchedule(name: string): string {
  return `#/schedule/${encodeURIComponent(name)}`
}

export function linkToSession(id: number): string {
  return `#/session/${id}`
}
