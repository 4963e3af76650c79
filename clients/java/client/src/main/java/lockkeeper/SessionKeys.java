package lockkeeper;

import java.nio.ByteBuffer;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;

/** Draws the keys of sessions. Two processes with the same key would share a session. */
final class SessionKeys {
  private SessionKeys() {}

  /**
   * Returns a number from 1 to 2^53 - 1. Only a seed comes straight from the operating system. All
   * else that SecureRandom returns comes from a buffer or a generator in the heap, which is the
   * same in all processes that were restored from one snapshot.
   */
  static long draw() {
    return Math.max(1, ByteBuffer.wrap(source().generateSeed(Long.BYTES)).getLong() >>> 11);
  }

  /** The default takes its seeds from /dev/random, which can block before Linux 5.6. */
  private static SecureRandom source() {
    try {
      return SecureRandom.getInstance("NativePRNGNonBlocking");
    } catch (NoSuchAlgorithmException notUnix) {
      return new SecureRandom();
    }
  }
}
