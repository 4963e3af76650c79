const CIRCLE = 'M14 8A6 6 0 1 1 2 8a6 6 0 0 1 12 0Z'
const LOCK_BODY =
  'M4.5 7h7A1.5 1.5 0 0 1 13 8.5v4a1.5 1.5 0 0 1-1.5 1.5h-7A1.5 1.5 0 0 1 3 12.5v-4A1.5 1.5 0 0 1 4.5 7Z'

/** The icons as SVG paths on a 16 by 16 grid. */
const PATHS = {
  lock: `${LOCK_BODY}M5.5 7V4.5a2.5 2.5 0 0 1 5 0V7M8 9.8v1.4`,
  'shared lock': `${LOCK_BODY}M5.5 7V4.5a2.5 2.5 0 0 1 5 0V7M6.3 9.8v1.4M9.7 9.8v1.4`,
  unused: `${LOCK_BODY}M5.5 7V4.5a2.5 2.5 0 0 1 4.8-1`,
  semaphore: 'M2.5 2.5h4v4h-4ZM9.5 2.5h4v4h-4ZM2.5 9.5h4v4h-4ZM11.5 9.5v4M9.5 11.5h4',
  election: 'M3.5 12.5 2 4.5l3.5 3L8 3l2.5 4.5 3.5-3-1.5 8Z',
  group:
    'M8.2 5.2a2.2 2.2 0 1 1-4.4 0 2.2 2.2 0 0 1 4.4 0ZM2 13.5a4 4 0 0 1 8 0M10.5 3.2a2.2 2.2 0 0 1 0 4.1M12 10.1a4 4 0 0 1 2 3.4',
  once: 'M4 2h5l3.5 3.5V14H4ZM6.2 9.3l1.5 1.5 2.6-3',
  schedule: 'M2.5 3.5h11v10h-11ZM2.5 6.5h11M5.5 2v3M10.5 2v3M6 10l1.4 1.3L10 8.7',
  client: 'M2.5 3h11v10h-11ZM5 6.2 7 8 5 9.8M8.8 10H11',
  good: `${CIRCLE}M5.5 8.2l1.8 1.8 3.2-3.8`,
  busy: 'M2.5 4h11M2.5 8h8M2.5 12h5',
  warning: `${CIRCLE}M8 4.8V8l2.2 1.4`,
  bad: 'M8 2.2 14.3 13.3H1.7ZM8 6.5v3M8 11.4v.1',
  paused: `${CIRCLE}M6.5 6v4M9.5 6v4`,
  quiet: `${CIRCLE}M5.8 8h4.4`,
  search: 'M11.5 7a4.5 4.5 0 1 1-9 0 4.5 4.5 0 0 1 9 0ZM10.3 10.3 14 14',
} as const

export type IconName = keyof typeof PATHS

/** Icons are hidden from screen readers, because adjacent text always says the same. */
export function Icon({ name }: { readonly name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  )
}
