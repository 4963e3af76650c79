// Package testnode lets locktest connect without the credentials that the environment has for another cluster.
// A test cannot unset those variables while other tests run beside it.
package testnode

import "context"

type key struct{}

// Context is for connecting to a test's own node.
func Context() context.Context { return context.WithValue(context.Background(), key{}, true) }

// Is reports whether the context is from [Context].
func Is(ctx context.Context) bool { return ctx.Value(key{}) != nil }
