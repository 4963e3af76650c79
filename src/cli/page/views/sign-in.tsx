import { useState } from 'preact/hooks'
import { Escaped, sentenceCase } from './marks.js'
import { TopBar } from './top-bar.js'

const MALFORMED = 'This has characters that no token has. Copy only the token.'

interface SignInProps {
  readonly problem: Error
  readonly onToken: (token: string) => void
}

/** The token form, for users whose browser has no client certificate. */
export function SignIn({ problem, onToken }: SignInProps) {
  const [isMalformed, setMalformed] = useState(false)
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    // Strip the invisible characters that mail and chat programs add, because browsers refuse them in a
    // header.
    const token = String(new FormData(event.target as HTMLFormElement).get('token'))
      .replace(/\p{Cf}/gu, '')
      .trim()
    const isToken = /^[!-~]+$/.test(token)
    setMalformed(!isToken)
    if (isToken) onToken(token)
  }
  return (
    <>
      <TopBar />
      <main class="sign-in">
        <h1>Sign in</h1>
        <p class="note" role="status">
          <Escaped text={isMalformed ? MALFORMED : sentenceCase(problem.message)} />
        </p>
        <form onSubmit={submit}>
          <label>
            Token
            <input name="token" type="password" autocomplete="current-password" required />
          </label>
          <button type="submit" class="main">
            Sign in
          </button>
        </form>
        <p class="note">
          Or import a certificate for clients into your browser: see docs/operate/metrics.md.
        </p>
      </main>
    </>
  )
}
