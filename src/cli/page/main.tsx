import { render } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { isHealthy, type Report } from '../printing/cluster.js'
import type { LockReading } from '../printing/lock-figures.js'
import { printable } from '../printing/table.js'
import { useFigures } from './figures.js'
import { readAgain, useLive } from './live.js'
import { isUnauthenticated, Nodes } from './nodes.js'
import { type PageRoute, useRoute } from './route.js'
import { Age } from './views/age.js'
import { Advice, Health, HealthLink, NodeTable } from './views/cluster.js'
import { Name } from './views/name.js'
import { Overview } from './views/overview.js'
import { Problem } from './views/problem.js'
import { Schedule } from './views/schedule.js'
import { Schedules } from './views/schedules.js'
import { Session, Sessions } from './views/sessions.js'
import { SignIn } from './views/sign-in.js'
import { TopBar } from './views/top-bar.js'

const nodes = new Nodes()

const TABS = [
  { to: '#/', title: 'Overview', views: ['overview', 'name'] },
  { to: '#/schedules', title: 'Schedules', views: ['schedules', 'schedule'] },
  { to: '#/sessions', title: 'Sessions', views: ['sessions', 'session'] },
  { to: '#/nodes', title: 'Nodes', views: ['nodes'] },
]

function Page() {
  const route = useRoute()
  const main = useAnnounced(route)
  const [signIns, setSignIns] = useState(0)
  const live = useLive(() => nodes.reports(), `nodes ${signIns}`)
  const figures = useFigures(nodes)
  const { value: reports, problem } = live
  useReadAfterRecovery(reports)
  if (isUnauthenticated(problem)) {
    const signIn = (token: string): void => {
      nodes.signIn(token)
      setSignIns(signIns + 1)
    }
    return <SignIn problem={problem as Error} onToken={signIn} />
  }
  return (
    <>
      <TopBar>
        <nav aria-label="Views">
          {TABS.map(({ to, title, views }) => (
            <a key={to} href={to} aria-current={views.includes(route.view) ? 'page' : undefined}>
              {title}
            </a>
          ))}
        </nav>
        {reports && <HealthLink reports={reports} />}
        {nodes.isSignedIn && (
          <button type="button" onClick={signOut}>
            Sign out
          </button>
        )}
      </TopBar>
      <main ref={main} tabIndex={-1}>
        <Problem of={live} />
        {reports && <View route={route} reports={reports} figures={figures} />}
      </main>
      <Age />
    </>
  )
}

/** Rereads all views when the cluster recovers, so that "Healthy" does not appear above stale data. */
function useReadAfterRecovery(reports: readonly Report[] | undefined): void {
  const isDown = reports !== undefined && !isHealthy(reports)
  useEffect(() => (isDown ? readAgain : undefined), [isDown])
}

/** Reloads the page to drop all data that was read with the token. */
function signOut(): void {
  nodes.signOut()
  location.reload()
}

interface ViewProps {
  readonly route: PageRoute
  readonly reports: readonly Report[]
  readonly figures: readonly LockReading[]
}

function View({ route, reports, figures }: ViewProps) {
  const hasHealth = route.view === 'overview' || route.view === 'nodes'
  return (
    <>
      {hasHealth && <Health reports={reports} />}
      <Advice reports={reports} />
      {route.view === 'name' && <Name key={route.name} nodes={nodes} name={route.name} />}
      {route.view === 'schedule' && <Schedule key={route.name} nodes={nodes} name={route.name} />}
      {route.view === 'schedules' && <Schedules nodes={nodes} />}
      {route.view === 'session' && <Session nodes={nodes} id={route.id} />}
      {route.view === 'sessions' && <Sessions nodes={nodes} />}
      {route.view === 'overview' && <Overview nodes={nodes} figures={figures} />}
      {hasHealth && <NodeTable reports={reports} />}
    </>
  )
}

/** Sets the window title and moves the focus when the view changes, as a page load would. */
function useAnnounced(route: PageRoute) {
  const main = useRef<HTMLElement>(null)
  const first = useRef(route)
  useLayoutEffect(() => {
    document.title = `${titleOf(route)} · Lockkeeper`
    if (route === first.current) return
    scrollTo(0, 0)
    main.current?.focus({ preventScroll: true })
  }, [route])
  return main
}

function titleOf(route: PageRoute): string {
  if ('name' in route) return printable(route.name)
  if (route.view === 'session') return `Session ${route.id}`
  return TABS.find(({ views }) => views.includes(route.view))!.title
}

render(<Page />, document.body)
