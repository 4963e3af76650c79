/** One line of `/readyz`. */
export interface Check {
  readonly name: string
  /** What is wrong, and what to do; undefined if nothing is. */
  readonly problem: string | undefined
  /** Shown if nothing is wrong. */
  readonly note?: string
}
