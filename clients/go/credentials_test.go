package lockkeeper

import (
	"context"
	"encoding/pem"
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

func TestRelativePathsOfCredentialsSurviveAChangeOfDirectory(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	root := t.TempDir()
	start, _ := os.Getwd()
	defer os.Chdir(start)
	certs, link := filepath.Join(root, "releases", "certs"), filepath.Join(root, "current")
	t.Setenv("PWD", link)
	t.Setenv("LOCKKEEPER_AUTH_TOKEN_FILE", "../certs/token")
	config := Config{TLS: "../certs"}
	if err := errors.Join(
		os.MkdirAll(certs, 0o700),
		os.WriteFile(filepath.Join(certs, "ca.crt"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600),
		os.WriteFile(filepath.Join(certs, "token"), []byte("secret"), 0o600),
		os.Symlink(certs, link),
		os.Chdir(link),
		config.complete(t.Context()),
		os.Chdir(root),
	); err != nil {
		t.Fatal(err)
	}
	if _, err := config.loadTLS(); err != nil {
		t.Error(err)
	}
	if token, err := config.Token(context.Background()); token != "secret" {
		t.Error(token, err)
	}
}
