package lockkeeper;

import java.nio.ByteBuffer;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;

/** Generates random session keys. Two processes with the same key would share a session. */
final class SessionKeys {
  private SessionKeys() {}

  /**
   * Returns a number from 1 to 2^53 - 1. Uses generateSeed, which reads the operating system
   * directly. SecureRandom's other output comes from state in the heap, which processes restored
   * from one snapshot share.
   */
  static long draw() {
    return Math.max(1, ByteBuffer.wrap(source().generateSeed(Long.BYTES)).getLong() >>> 11);
  }

  /** Avoids the default source, /dev/random, which can block before Linux 5.6. */
  private static SecureRandom source() {
    try {
      return SecureRandom.getInstance("NativePRNGNonBlocking");
    } catch (NoSuchAlgorithmException notUnix) {
      return new SecureRandom();
    }
  }
}
