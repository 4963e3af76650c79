import { Escaped, sentenceCase } from './marks.js'
import { TopBar } from './top-bar.js'

interface SignInProps {
  readonly problem: Error
  readonly onToken: (token: string) => void
}

/** For people whose browser has no certificate. */
export function SignIn({ problem, onToken }: SignInProps) {
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    onToken(String(new FormData(event.target as HTMLFormElement).get('token')).trim())
  }
  return (
    <>
      <TopBar />
      <main class="sign-in">
        <h1>Sign in</h1>
        <p class="note" role="status">
          <Escaped text={sentenceCase(problem.message)} />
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
          Or import a certificate for clients into your browser: see docs/operate/web-page.md.
        </p>
      </main>
    </>
  )
}
