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
	"unicode/utf8"
)

const tokenBytesMax = 8 << 10

var (
	bearerPrefix = regexp.MustCompile(`(?i)^(authorization:\s*)?bearer\s+`)
	validToken   = regexp.MustCompile(`^[\w.~+/-]+=*$`)
	lineEnds     = strings.NewReplacer("\r\n", "\n", "\r", "\n")
)

func environmentToken() func(context.Context) (string, error) {
	if file := os.Getenv("LOCKKEEPER_AUTH_TOKEN_FILE"); unquote(file) != "" {
		path := absolute(expandPath(file))
		return func(context.Context) (string, error) {
			token, err := readText(path)
			return string(token), err
		}
	}
	if token := os.Getenv("LOCKKEEPER_AUTH_TOKEN"); token != "" {
		return func(context.Context) (string, error) { return token, nil }
	}
	return nil
}

// authorization returns the header value. A blank token is an error, so that the client does not silently connect
// without one.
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

func (c *Config) loadTLS() (*tls.Config, error) {
	if c.TLS == "" {
		return nil, nil
	}
	directory := c.TLS
	config := &tls.Config{RootCAs: x509.NewCertPool(), NextProtos: []string{"lockkeeper/1", "h2"}}
	authorities, err := readText(filepath.Join(directory, "ca.crt"))
	if err != nil {
		return nil, err
	}
	if !config.RootCAs.AppendCertsFromPEM(authorities) {
		return nil, fmt.Errorf("ca.crt in %s has no certificate in PEM", directory)
	}
	chain, chainErr := readText(filepath.Join(directory, "tls.crt"))
	key, keyErr := readText(filepath.Join(directory, "tls.key"))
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

// readText reads a UTF-8 file, drops its byte order mark, and normalizes its line endings.
func readText(path string) ([]byte, error) {
	content, err := os.ReadFile(path)
	text := string(content)
	// UTF-16 without a byte order mark can be valid UTF-8, but contains zero bytes.
	if !utf8.ValidString(text) || strings.Contains(text, "\x00") {
		return nil, fmt.Errorf("%s is not text in UTF-8; save it as UTF-8", path)
	}
	return []byte(lineEnds.Replace(strings.TrimPrefix(text, "\ufeff"))), err
}

// unquote removes the white space and the quotes that "docker --env-file" passes on.
func unquote(text string) string { return strings.Trim(text, " \t\r\n\"'“”‘’") }

// absolute makes a path independent of the working directory. [filepath.Abs] would resolve ".." wrongly if that
// directory was reached through a symbolic link.
func absolute(path string) string {
	directory, err := os.Getwd()
	if err == nil {
		directory, err = filepath.EvalSymlinks(directory)
	}
	if err != nil || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(directory, path)
}

// expandPath expands ~ and environment variables. An unset variable stays in the path, so that the error shows it.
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
