package fencing

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"lockkeeper"
)

var likePermit = regexp.MustCompile(`#\d+$`)

// fence has the keys of one name or permit in lockkeeper_fences. Usually the three are equal.
//
// They differ for a name like "ticket#0", which can be a lock, or permit 0 of "ticket". The lock and the permit then
// each have their own key too, and ignore a token that the other has stored under name. A token that neither has stored
// comes from the SQL procedure, and counts for both.
type fence struct{ name, own, other string }

// fences has the rows of one claim. Its methods leave the rows locked until the transaction ends.
type fences struct {
	all           []fence
	keys, ownKeys []string
	token         uint64
}

func fencesOf(claim Claim) fences {
	names, own, other := claim.Names(), "\tlock", "\tpermit"
	if permits := claim.PermitNumbers(); len(permits) > 0 {
		names, own, other = nil, other, own
		for _, name := range claim.Names() {
			for _, number := range permits {
				names = append(names, fmt.Sprintf("%s#%d", name, number))
			}
		}
	}
	f := fences{token: claim.Token()}
	for _, name := range names {
		one := fence{name, name, name}
		if likePermit.MatchString(name) {
			one = fence{name, name + own, name + other}
		}
		f.all = append(f.all, one)
		f.keys, f.ownKeys = append(f.keys, name, one.own, one.other), append(f.ownKeys, name, one.own)
	}
	return f
}

// raise stores the claim's token, and fails if a greater one is already stored.
func (f fences) raise(ctx context.Context, tx Tx) error {
	if slices.ContainsFunc(f.keys, likePermit.MatchString) {
		if err := f.copyOldTokens(ctx, tx); err != nil {
			return err
		}
	}
	if err := store(ctx, tx, f.token, f.ownKeys...); err != nil {
		return err
	}
	return f.check(ctx, tx)
}

func (f fences) copyOldTokens(ctx context.Context, tx Tx) error {
	if err := store(ctx, tx, 0, f.keys...); err != nil {
		return err
	}
	stored, err := f.read(ctx, tx, "for share")
	for _, one := range f.all {
		if err == nil && stored[one.name] > max(stored[one.own], stored[one.other]) {
			err = store(ctx, tx, stored[one.name], one.own, one.other)
		}
	}
	return err
}

func (f fences) areStored(stored Tokens) bool {
	return !slices.ContainsFunc(f.all, func(one fence) bool { return stored[one.own] != f.token || stored[one.name] == 0 })
}

func (f fences) check(ctx context.Context, tx Tx) error {
	stored, err := f.read(ctx, tx, "for share")
	if err != nil {
		return err
	}
	return f.compare(stored)
}

// compare returns an error unless every fence has exactly the claim's token.
func (f fences) compare(stored Tokens) error {
	for _, one := range f.all {
		shared, newest := stored[one.name], stored[one.own]
		other, hasOther := stored[one.other]
		isWhole := hasOther && newest > 0 && shared >= max(newest, other)
		if shared > other {
			newest = shared
		}
		if newest > f.token {
			return fmt.Errorf("token %d of %q is refused: %w", f.token, one.name, ErrStaleToken)
		}
		if newest != f.token || !isWhole {
			return fmt.Errorf("%w: the token of %q is gone from lockkeeper_fences; do not delete rows that are in use", lockkeeper.ErrConflict, one.name)
		}
	}
	return nil
}

func (f fences) read(ctx context.Context, from Reader, locking string) (Tokens, error) {
	list, args := parameters("$%d", f.keys)
	return from.Tokens(ctx, "select name, token from lockkeeper_fences where name in ("+list+") order by name "+locking, args...)
}

// Tokens maps the names in lockkeeper_fences to their tokens.
type Tokens map[string]uint64

// Rows is a query result of any PostgreSQL library.
type Rows interface {
	Next() bool
	Scan(...any) error
	Err() error
}

// Scan reads all rows.
func Scan(rows Rows) (Tokens, error) {
	stored := Tokens{}
	for rows.Next() {
		var key string
		var token uint64
		if err := rows.Scan(&key, &token); err != nil {
			return nil, err
		}
		stored[key] = token
	}
	return stored, rows.Err()
}

func store(ctx context.Context, tx Tx, token uint64, keys ...string) error {
	list, args := parameters("($%d, $1)", keys, token)
	return tx.Exec(ctx, "insert into lockkeeper_fences (name, token) values "+list+
		" on conflict (name) do update set token = excluded.token where lockkeeper_fences.token < excluded.token", args...)
}

// parameters builds a placeholder list. It sorts the keys, so that transactions lock rows in the same order and can't
// deadlock.
func parameters(format string, keys []string, args ...any) (string, []any) {
	var items []string
	for _, key := range slices.Compact(slices.Sorted(slices.Values(keys))) {
		items, args = append(items, fmt.Sprintf(format, len(args)+1)), append(args, key)
	}
	return strings.Join(items, ", "), args
}
