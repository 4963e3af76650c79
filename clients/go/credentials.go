package lockkeeper

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

const tokenBytesMax = 8 << 10

var (
	bearerPrefix = regexp.MustCompile(`(?i)^(authorization:\s*)?bearer\s+`)
	validToken   = regexp.MustCompile(`^[\w.~+/-]+=*$`)
	// plainASCII undoes a byte order mark, and UTF-16 as PowerShell writes it.
	plainASCII = strings.NewReplacer("\xef\xbb\xbf", "", "\xff\xfe", "", "\xfe\xff", "", "\x00", "")
)

func environmentToken() func(context.Context) (string, error) {
	if file := os.Getenv("LOCKKEEPER_AUTH_TOKEN_FILE"); unquote(file) != "" {
		return func(context.Context) (string, error) {
			token, err := readASCII(expandPath(file))
			return string(token), err
		}
	}
	if token := os.Getenv("LOCKKEEPER_AUTH_TOKEN"); token != "" {
		return func(context.Context) (string, error) { return token, nil }
	}
	return nil
}

// authorization refuses a blank token, which must not come to mean "without a token".
func (c *Config) authorization(ctx context.Context) (string, error) {
	if c.Token == nil {
		return "", nil
	}
	token, err := c.Token(ctx)
	if err != nil {
		return "", fmt.Errorf("there is no token: %v", err)
	}
	token = unquote(bearerPrefix.ReplaceAllString(unquote(token), ""))
	if len(token) > tokenBytesMax || !validToken.MatchString(token) {
		return "", errors.New("the token is empty, exceeds 8 KiB, or has invalid characters")
	}
	return "Bearer " + token, nil
}

// loadTLS returns nil if the client does not use TLS.
func (c *Config) loadTLS() (*tls.Config, error) {
	if c.TLS == "" {
		return nil, nil
	}
	directory := expandPath(c.TLS)
	config := &tls.Config{RootCAs: x509.NewCertPool(), NextProtos: []string{"lockkeeper/1", "h2"}}
	authorities, err := readASCII(filepath.Join(directory, "ca.crt"))
	if err != nil {
		return nil, err
	}
	if !config.RootCAs.AppendCertsFromPEM(authorities) {
		return nil, fmt.Errorf("ca.crt in %s has no certificate in PEM", directory)
	}
	chain, chainErr := readASCII(filepath.Join(directory, "tls.crt"))
	key, keyErr := readASCII(filepath.Join(directory, "tls.key"))
	if errors.Is(chainErr, fs.ErrNotExist) && errors.Is(keyErr, fs.ErrNotExist) {
		return config, nil
	}
	if err := errors.Join(chainErr, keyErr); err != nil {
		return nil, err
	}
	own, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return nil, fmt.Errorf("tls.crt and tls.key in %s are not a pair in unencrypted PEM: %w", directory, err)
	}
	config.Certificates = []tls.Certificate{own}
	return config, nil
}

func readASCII(path string) ([]byte, error) {
	content, err := os.ReadFile(path)
	return []byte(plainASCII.Replace(string(content))), err
}

// unquote removes the white space and the quotes that "docker --env-file" passes on.
func unquote(text string) string { return strings.Trim(text, " \t\r\n\"'“”‘’") }

// expandPath does what a shell would have done. An unset variable stays, so that the error shows it.
func expandPath(path string) string {
	if _, err := os.Stat(path); err == nil {
		return path
	}
	path = os.Expand(unquote(path), func(name string) string {
		if value := os.Getenv(name); value != "" {
			return value
		}
		return "${" + name + "}"
	})
	if home, err := os.UserHomeDir(); err == nil && strings.HasPrefix(path, "~/") {
		return home + path[1:]
	}
	return path
}
