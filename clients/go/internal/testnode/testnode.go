// Package testnode lets locktest connect without the credentials that the environment has for another cluster.
// A test cannot unset those variables while other tests run beside it. It also lets locktest free what a test has left.
package testnode

import "context"

type key struct{}

// Context is for connecting to a test's own node. Connecting sets teardown to a function that closes the keeper
// and frees all its names.
func Context(teardown *func()) context.Context {
	return context.WithValue(context.Background(), key{}, teardown)
}

// SetTeardown does nothing unless the context is from [Context].
func SetTeardown(ctx context.Context, close func()) {
	if teardown, ok := ctx.Value(key{}).(*func()); ok {
		*teardown = close
	}
}

// Is reports whether the context is from [Context].
func Is(ctx context.Context) bool { return ctx.Value(key{}) != nil }
