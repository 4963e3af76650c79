/** Another process runs as this node. This one must not take its place when that one stops for a moment. */
export class RunsElsewhereError extends Error {
  override readonly name = 'RunsElsewhereError'

  /** `record`: the path of the file that keeps this process from starting. */
  constructor(node: number, record: string) {
    super(
      `node ${node} was found running elsewhere, so this directory is taken for a copy, and the node does not start on it. If it is a copy, delete it. If it is to replace the other process, stop that one for good, delete ${record}, and start again`,
    )
  }
}
