// runner: full-only

import assert from 'node:assert/strict'
import { resolve } from 'node:path'
import { test } from 'node:test'
import { DevNode } from '../../support/harness/dev-node.js'
import { PageProject } from '../../support/page-project.js'
import { CLASS_PATH, JAVA, NO_JAVA } from './old-systems.js'

const HOLDER = `
import java.time.Duration;
class JavaHolder {
  public static void main(String[] args) throws Exception {
    var ttl = Duration.ofSeconds(10);
    // Loads all classes, which may take long.
    FencedLock.acquire(args[0], "a", Duration.ofMinutes(2), Duration.ZERO).close();
    try (var lock = FencedLock.acquire(args[0], "a", ttl, Duration.ZERO)) {
      System.out.println("acquired");
      try {
        FencedLock.acquire(args[0], "a", ttl, ttl.plusSeconds(1));
      } catch (java.io.IOException error) {
        System.out.println(error.getMessage());
      }
      System.out.println("held: " + lock.isHeld());
      while (lock.isHeld()) Thread.sleep(20);
    }
  }
}`

test('FencedLock.java skips a dead node, outlasts its TTL, and notices its loss', {
  skip: NO_JAVA,
}, async () => {
  using project = new PageProject()
  project.write('JavaHolder.java', HOLDER)
  await project.run(
    'javac',
    '-proc:none',
    '-cp',
    CLASS_PATH,
    '-d',
    '.',
    'JavaHolder.java',
    resolve('examples/FencedLock.java'),
  )
  await using node = new DevNode()
  const { admin } = await node.ready()
  await using holder = project.start([...JAVA, 'JavaHolder', `http://127.0.0.1:1,http://${admin}`])
  await holder.line(/acquired/)
  await holder.line(/Acquire failed.*TIMEOUT/)
  await holder.line(/held: true/)
  node.signal('SIGTERM')
  assert.equal((await holder.ended()).code, 0)
})
