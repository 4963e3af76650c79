// Package testnode gives locktest two hooks into the client. One ignores the credentials in the environment, which
// parallel tests cannot unset. The other frees the locks that a test leaves behind.
package testnode

import "context"

type key struct{}

// Context returns a context for connecting to a test's own node. Connect then sets teardown to a function that closes
// the keeper and frees all its names.
func Context(teardown *func()) context.Context {
	return context.WithValue(context.Background(), key{}, teardown)
}

// SetTeardown passes close to the caller of [Context]. With any other context, it does nothing.
func SetTeardown(ctx context.Context, close func()) {
	if teardown, ok := ctx.Value(key{}).(*func()); ok {
		*teardown = close
	}
}

// Is reports whether the context is from [Context].
func Is(ctx context.Context) bool { return ctx.Value(key{}) != nil }
