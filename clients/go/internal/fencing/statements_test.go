package fencing

import "testing"

func TestFindsTheStatementsThatEndATransaction(t *testing.T) {
	for query, want := range map[string]string{
		"ROLLBACK; update t set n = 1":               "rollback",
		"select 1;commit and chain":                  "commit",
		"/* /* ' */ */ -- '\n abort":                 "abort",
		`select '\', e'\'', a$b$, $1; end`:           "end",
		"prepare transaction 'x'":                    "prepare transaction",
		"rollback to a; rollback":                    "rollback",
		"create procedure p() begin atomic end; end": "end",
		"CLOSE ALL":          "close all",
		"rollback work to a": "",
		`select '; end', "; end", $a$ $$; end $a$`:         "",
		"select case when true then 1 end":                 "",
		"create procedure p() begin atomic select 1; end;": "",
	} {
		if got := endingIn(query); got != want {
			t.Errorf("%q: got %q, want %q", query, got, want)
		}
	}
}
