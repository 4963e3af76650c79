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
