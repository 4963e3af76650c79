package sqlguard

import (
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"lockkeeper"
)

var likePermit = regexp.MustCompile(`#\d+$`)

// fence has the keys of one name or permit in lockkeeper_fences.
//
// Permit 0 of "ticket" and the lock "ticket#0" have the same name. So each kind also has a key of its own,
// and ignores a token that the other kind has stored under the name. A token that neither has stored comes
// from a client of release 0.1, and counts for both. For all other names, the three keys are the same.
type fence struct{ name, own, other string }

// fences are the rows of one claim. The methods leave them locked until the transaction ends.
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

// raise stores the token unless a greater one is stored, and checks it.
func (f fences) raise(ctx context.Context, tx *sql.Tx) error {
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

func (f fences) copyOldTokens(ctx context.Context, tx *sql.Tx) error {
	if err := store(ctx, tx, 0, f.keys...); err != nil {
		return err
	}
	stored, err := f.read(ctx, tx)
	for _, one := range f.all {
		if err == nil && stored[one.name] > max(stored[one.own], stored[one.other]) {
			err = store(ctx, tx, stored[one.name], one.own, one.other)
		}
	}
	return err
}

// check passes only if each fence has exactly this token.
func (f fences) check(ctx context.Context, tx *sql.Tx) error {
	stored, err := f.read(ctx, tx)
	if err != nil {
		return err
	}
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

func (f fences) read(ctx context.Context, tx *sql.Tx) (map[string]uint64, error) {
	list, args := parameters("$%d", f.keys)
	rows, err := tx.QueryContext(ctx, "select name, token from lockkeeper_fences where name in ("+list+") order by name for share", args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	stored := map[string]uint64{}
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

func store(ctx context.Context, tx *sql.Tx, token uint64, keys ...string) error {
	list, args := parameters(fmt.Sprintf("($%%d, %d)", token), keys)
	_, err := tx.ExecContext(ctx, "insert into lockkeeper_fences (name, token) values "+list+
		" on conflict (name) do update set token = excluded.token where lockkeeper_fences.token < excluded.token", args...)
	return err
}

// parameters sorts the keys, so that transactions on several of them can't deadlock.
func parameters(format string, keys []string) (list string, args []any) {
	var items []string
	for i, key := range slices.Compact(slices.Sorted(slices.Values(keys))) {
		items, args = append(items, fmt.Sprintf(format, i+1)), append(args, key)
	}
	return strings.Join(items, ", "), args
}
