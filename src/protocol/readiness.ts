/** One line of `/readyz`. */
export interface Check {
  readonly name: string
  /** What is wrong and what to do, or undefined if the check passes. */
  readonly problem: string | undefined
  /** Shown if the check passes. */
  readonly note?: string
}
