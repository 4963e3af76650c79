/**
 * Another process was found running as this node. This process must not take over, even if the other stops
 * briefly.
 */
export class RunsElsewhereError extends Error {
  override readonly name = 'RunsElsewhereError'

  /** `record` is the path of the marker file that blocks startup. */
  constructor(node: number, record: string) {
    super(
      `node ${node} was found running elsewhere, so this directory is taken for a copy, and the node does not start on it. If it is a copy, delete it. If it is to replace the other process, stop that one for good, delete ${record}, and start again`,
    )
  }
}
