import { render } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { useLive } from './live.js'
import { isUnauthenticated, Nodes } from './nodes.js'
import { Charts, NodeTable, Summary } from './views/cluster.js'
import { Name } from './views/name.js'
import { Names } from './views/names.js'
import { Problem } from './views/problem.js'
import { Session, Sessions } from './views/sessions.js'
import { SignIn } from './views/sign-in.js'

const nodes = new Nodes()

function Page() {
  const path = usePath()
  const [signIns, setSignIns] = useState(0)
  const live = useLive(() => nodes.reports(), `nodes ${signIns}`)
  const { value: reports, problem } = live
  if (isUnauthenticated(problem)) {
    const signIn = (token: string): void => {
      nodes.signIn(token)
      setSignIns(signIns + 1)
    }
    return <SignIn problem={problem as Error} onToken={signIn} />
  }
  return (
    <>
      <header>
        <a class="brand" href="#/">
          Lockkeeper
        </a>
        <nav aria-label="Views">
          <Link to="#/" path={path} title="Locks" />
          <Link to="#/sessions" path={path} title="Sessions" />
        </nav>
      </header>
      <main>
        <Problem of={live} />
        {reports && (
          <>
            <Summary reports={reports} />
            <View path={path} />
            {path === '#/' && <NodeTable reports={reports} />}
          </>
        )}
      </main>
    </>
  )
}

function View({ path }: { readonly path: string }) {
  const [, kind, value = ''] = path.split('/')
  if (kind === 'name') return <Name nodes={nodes} name={decodeURIComponent(value)} />
  if (kind === 'session') return <Session nodes={nodes} id={Number(value)} />
  if (kind === 'sessions') return <Sessions nodes={nodes} />
  return (
    <>
      <Charts nodes={nodes} />
      <Names nodes={nodes} />
    </>
  )
}

interface LinkProps {
  readonly to: string
  readonly path: string
  readonly title: string
}

function Link({ to, path, title }: LinkProps) {
  return (
    <a href={to} aria-current={path === to ? 'page' : undefined}>
      {title}
    </a>
  )
}

/** The view is in the address, after '#', so that it can be linked to. */
function usePath(): string {
  const [hash, setHash] = useState(location.hash)
  useEffect(() => {
    const follow = (): void => setHash(location.hash)
    addEventListener('hashchange', follow)
    return () => removeEventListener('hashchange', follow)
  }, [])
  return hash === '' ? '#/' : hash
}

render(<Page />, document.body)
