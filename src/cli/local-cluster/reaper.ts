import { type ChildProcess, spawn } from 'node:child_process'

/** Reads "+ PID" and "- PID" to maintain a list of processes, and kills them when its input ends. */
const SCRIPT = `
trap '' HUP INT QUIT TERM
pids=
while read -r sign pid; do
  others=
  for each in $pids; do [ "$each" = "$pid" ] || others="$others $each"; done
  pids=$others
  [ "$sign" = - ] || pids="$pids $pid"
done
[ -z "$pids" ] || kill -s KILL $pids
`

/**
 * Ensures that child processes end with this process, even after SIGKILL. A detached shell kills them when a
 * pipe from this process closes.
 */
class Reaper {
  #shell: ChildProcess | undefined

  watch(child: ChildProcess): void {
    const { pid } = child
    if (pid === undefined) return
    this.#write(`+ ${pid}`)
    child.once('exit', () => this.#write(`- ${pid}`))
  }

  #write(line: string): void {
    this.#shell ??= this.#start()
    this.#shell.stdin?.write(`${line}\n`)
  }

  #start(): ChildProcess {
    const shell = spawn('/bin/sh', ['-c', SCRIPT, 'lockkeeper-reaper'], {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    })
    shell.unref()
    return shell
  }
}

export const reaper = new Reaper()
