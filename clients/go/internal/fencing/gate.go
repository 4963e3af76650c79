package fencing

import (
	"fmt"
	"sync/atomic"

	"lockkeeper"
)

// Gate refuses a statement that would end the transaction, and all statements after that one.
type Gate struct{ refused atomic.Pointer[string] }

// Admit returns nil if the query may be sent.
func (g *Gate) Admit(query string) error {
	if statement := endingIn(query); statement != "" {
		g.refused.CompareAndSwap(nil, &statement)
	}
	return g.failure()
}

func (g *Gate) failure() error {
	statement := g.refused.Load()
	if statement == nil {
		return nil
	}
	return fmt.Errorf("%w: %q would end the transaction before its token is checked; return nil to commit, or an error to roll back", lockkeeper.ErrInvalid, *statement)
}
