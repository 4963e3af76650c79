import { constants, fstatSync, lstatSync, readdirSync, readlinkSync } from 'node:fs'

/**
 * The descriptors above 2 that this process was started with. Node.js marks them close-on-exec like its own, so they are
 * recognized by their kind. main.ts loads this module before anything opens a file, a socket or `process.stdout`.
 */
export const inheritedDescriptors: readonly number[] = (
  process.platform === 'linux' ? inheritedOnLinux() : inheritedElsewhere()
).filter((fd) => fd > 2)

/** The event loops of Node.js have anonymous inodes, and after the first of these, pipes of which they hold both ends. */
function inheritedOnLinux(): number[] {
  const open = describeEach('/proc/self/fd', (path, fd) => ({
    fd,
    target: readlinkSync(path),
    isWritable: (lstatSync(path).mode & constants.S_IWUSR) !== 0,
  }))
  const anonymous = open.filter(({ target }) => target.startsWith('anon_inode:')).map(({ fd }) => fd)
  const pipes = open.filter(({ fd, target }) => fd > Math.min(...anonymous) && target.startsWith('pipe:'))
  // The jobserver of make also consists of both ends of a pipe.
  const ofParent = describeEach(`/proc/${process.ppid}/fd`, (path) => readlinkSync(path))
  const ownPipes = pipes.filter(
    ({ target, isWritable }) =>
      !ofParent.includes(target) &&
      pipes.some((other) => other.target === target && other.isWritable !== isWritable),
  )
  return open.filter((each) => !anonymous.includes(each.fd) && !ownPipes.includes(each)).map(({ fd }) => fd)
}

/** Without /proc, an inherited pipe looks like one of Node.js. */
function inheritedElsewhere(): number[] {
  return describeEach('/dev/fd', (_, fd) => ({ fd, stat: fstatSync(fd) }))
    .filter(({ stat }) => stat.isFile() || stat.isSocket() || stat.isCharacterDevice())
    .map(({ fd }) => fd)
}

/** Leaves out what can't be read, such as the descriptor with which the directory was listed. */
function describeEach<T>(directory: string, describe: (path: string, fd: number) => T): T[] {
  return orNone(() => readdirSync(directory)).flatMap((name) =>
    orNone(() => [describe(`${directory}/${name}`, Number(name))]),
  )
}

function orNone<T>(read: () => T[]): T[] {
  try {
    return read()
  } catch {
    return []
  }
}
