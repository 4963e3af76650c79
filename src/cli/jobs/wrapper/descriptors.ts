import { constants, fstatSync, lstatSync, readdirSync, readlinkSync } from 'node:fs'

/**
 * The inherited descriptors above 2. Node.js marks them close-on-exec like its own, so only their type tells
 * them apart. main.ts loads this module before anything opens a file, a socket or `process.stdout`.
 */
export const inheritedDescriptors: readonly number[] = (
  process.platform === 'linux' ? inheritedOnLinux() : inheritedElsewhere()
).filter((fd) => fd > 2)

/**
 * Lists the open descriptors, except those of Node.js's event loops: anonymous inodes, and higher-numbered
 * pipes of which this process holds both ends.
 */
function inheritedOnLinux(): number[] {
  const open = describeEach('/proc/self/fd', (path, fd) => ({
    fd,
    target: readlinkSync(path),
    isWritable: (lstatSync(path).mode & constants.S_IWUSR) !== 0,
  }))
  const anonymous = open.filter(({ target }) => target.startsWith('anon_inode:')).map(({ fd }) => fd)
  const pipes = open.filter(({ fd, target }) => fd > Math.min(...anonymous) && target.startsWith('pipe:'))
  // A pipe that the parent has too is inherited, even if we hold both ends, as with make's jobserver.
  const ofParent = describeEach(`/proc/${process.ppid}/fd`, (path) => readlinkSync(path))
  const ownPipes = pipes.filter(
    ({ target, isWritable }) =>
      !ofParent.includes(target) &&
      pipes.some((other) => other.target === target && other.isWritable !== isWritable),
  )
  return open.filter((each) => !anonymous.includes(each.fd) && !ownPipes.includes(each)).map(({ fd }) => fd)
}

/** Leaves out pipes, because without /proc an inherited pipe looks like one of Node.js's own. */
function inheritedElsewhere(): number[] {
  return describeEach('/dev/fd', (_, fd) => ({ fd, stat: fstatSync(fd) }))
    .filter(({ stat }) => stat.isFile() || stat.isSocket() || stat.isCharacterDevice())
    .map(({ fd }) => fd)
}

/** Skips unreadable entries, such as the descriptor that was used to list the directory. */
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
