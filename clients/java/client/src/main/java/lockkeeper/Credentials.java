package lockkeeper;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.FileInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import lockkeeper.internal.Variables;

final class Credentials {
  private static final Pattern PEM = Pattern.compile("-----BEGIN ([A-Z ]+)-----([^-]+)-----END");
  private static final char[] NO_PASSWORD = {};

  private Credentials() {}

  static String readText(Path path) {
    // FileInputStream, unlike a channel, works in an interrupted thread.
    try (var file = new FileInputStream(path.toFile())) {
      var text = UTF_8.newDecoder().decode(ByteBuffer.wrap(file.readAllBytes())).toString();
      // Reject UTF-16 without a byte order mark, which decodes as UTF-8 with NUL characters.
      if (text.contains("\0")) throw new CharacterCodingException();
      return text.replace("\ufeff", "");
    } catch (CharacterCodingException error) {
      throw Arguments.invalid(path + " is not text in UTF-8; save it as UTF-8");
    } catch (IOException error) {
      throw Arguments.invalid("cannot read " + error.getMessage());
    }
  }

  static String authorization(String token) {
    var bare =
        Variables.unquoted(Arguments.present("the token", token))
            .replaceFirst("(?i)^bearer\\s+", "");
    if (!bare.matches("[!-~]+"))
      throw Arguments.invalid("the token is empty, or has more than one word");
    return "Bearer " + bare;
  }

  static SSLContext tlsOf(Path directory) {
    try {
      var authorities = emptyStore();
      for (var authority : certificatesIn(directory.resolve("ca.crt"))) {
        authorities.setCertificateEntry("authority " + authorities.size(), authority);
      }
      var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(authorities);
      var context = SSLContext.getInstance("TLS");
      context.init(keysIn(directory), trust.getTrustManagers(), null);
      return context;
    } catch (GeneralSecurityException | IOException | IllegalArgumentException error) {
      throw Arguments.invalid(
          "cannot use the certificates in " + directory + ": " + error.getMessage());
    }
  }

  /** Loads the client certificate if there is one. A client with a token needs none. */
  private static KeyManager[] keysIn(Path directory) throws GeneralSecurityException, IOException {
    var store = emptyStore();
    if (Files.exists(directory.resolve("tls.crt")) || Files.exists(directory.resolve("tls.key"))) {
      var chain = certificatesIn(directory.resolve("tls.crt"));
      store.setKeyEntry(
          "client",
          keyIn(directory.resolve("tls.key"), chain[0].getPublicKey()),
          NO_PASSWORD,
          chain);
    }
    var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    keys.init(store, NO_PASSWORD);
    return keys.getKeyManagers();
  }

  private static KeyStore emptyStore() throws GeneralSecurityException, IOException {
    // Use JKS, because PKCS #12 would run a key derivation for each connection.
    var store = KeyStore.getInstance("JKS");
    store.load(null, null);
    return store;
  }

  private static Certificate[] certificatesIn(Path path) {
    var pem = new ByteArrayInputStream(readText(path).getBytes(UTF_8));
    try {
      var found = CertificateFactory.getInstance("X.509").generateCertificates(pem);
      if (found.isEmpty()) throw new CertificateException("it is empty");
      return found.toArray(Certificate[]::new);
    } catch (CertificateException error) {
      throw Arguments.invalid(
          path + " must have certificates in PEM, and no key: " + error.getMessage());
    }
  }

  private static PrivateKey keyIn(Path path, PublicKey publicKey) throws GeneralSecurityException {
    for (var pem = PEM.matcher(readText(path)); pem.find(); ) {
      if (!pem.group(1).matches("(RSA |EC )?PRIVATE KEY")) continue;
      byte[] key = Base64.getMimeDecoder().decode(pem.group(2));
      var spec =
          new PKCS8EncodedKeySpec(
              pem.group(1).equals("PRIVATE KEY") ? key : toPkcs8(key, publicKey.getEncoded()));
      return KeyFactory.getInstance(publicKey.getAlgorithm()).generatePrivate(spec);
    }
    throw Arguments.invalid(path + " has no unencrypted key in PEM");
  }

  /** Converts a PKCS #1 or SEC 1 key to PKCS #8, taking the algorithm from the public key. */
  private static byte[] toPkcs8(byte[] key, byte[] publicKey) {
    int algorithmAt = 2 + (publicKey[1] < 0 ? publicKey[1] & 0x7f : 0);
    var fields = new ByteArrayOutputStream();
    fields.writeBytes(der(0x02, new byte[] {0}));
    fields.write(publicKey, algorithmAt, 2 + publicKey[algorithmAt + 1]);
    fields.writeBytes(der(0x04, key));
    return der(0x30, fields.toByteArray());
  }

  private static byte[] der(int tag, byte[] content) {
    var value = new ByteArrayOutputStream();
    value.write(tag);
    if (content.length > 0x7f) value.write(content.length > 0xff ? 0x82 : 0x81);
    if (content.length > 0xff) value.write(content.length >> 8);
    value.write(content.length);
    value.writeBytes(content);
    return value.toByteArray();
  }
}
