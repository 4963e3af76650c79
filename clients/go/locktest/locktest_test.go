package locktest

import (
	"context"
	"testing"

	"lockkeeper"
)

func TestClockTokensGrowFromNodeToNode(t *testing.T) {
	first := func() *lockkeeper.Lock {
		lock, err := StartWithClockTokens(t).Connect().Lock(context.Background(), "report")
		if err != nil {
			t.Fatal(err)
		}
		return lock
	}
	if earlier, later := first().Token(), first().Token(); later <= earlier {
		t.Fatalf("token %d follows %d", later, earlier)
	}
}

func TestCredentialsForAnotherClusterAreIgnored(t *testing.T) {
	t.Setenv("LOCKKEEPER_TLS", t.TempDir())
	t.Setenv("LOCKKEEPER_AUTH_TOKEN", "for-production")
	if _, err := Start(t).Connect().Lock(context.Background(), "report"); err != nil {
		t.Fatal(err)
	}
}
