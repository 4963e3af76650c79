package main

import (
	"testing"
	"time"
)

func TestAStartBelongsToTheLatestTimeOfTheSchedule(t *testing.T) {
	for _, c := range []struct{ name, expression, now, due string }{
		{"early", "0 0 4 * * *", "2030-01-10 02:59:59.700", "2030-01-10 03:00:00"},
		{"late", "0 0 4 * * *", "2030-01-10 03:59:00", "2030-01-10 03:00:00"},
		{"too late", "0 0 4 * * *", "2030-01-10 04:00:01", ""},
		{"later than a period", "0 */5 * * * *", "2030-01-10 03:14:00", "2030-01-10 03:10:00"},
		{"summer time begins", "0 0 4 * * *", "2030-03-31 02:00:01", "2030-03-31 02:00:00"},
		{"summer time ends", "0 0 4 * * *", "2030-10-27 03:00:01", "2030-10-27 03:00:00"},
		{"the missing hour has no run", "0 30 2 * * *", "2030-03-31 01:30:01", ""},
		{"the repeated hour begins", "0 30 2 * * *", "2030-10-27 00:30:01", "2030-10-27 00:30:00"},
		{"the repeated hour runs again", "0 30 2 * * *", "2030-10-27 01:30:01", "2030-10-27 01:30:00"},
	} {
		t.Run(c.name, func(t *testing.T) {
			schedule, err := parse(c.expression)
			if err != nil {
				t.Fatal(err)
			}
			now, err := time.Parse(time.DateTime, c.now)
			if err != nil {
				t.Fatal(err)
			}
			got := ""
			if due, found := dueTime(schedule, now); found {
				got = due.Format(time.DateTime)
			}
			if got != c.due {
				t.Errorf("got %q, want %q", got, c.due)
			}
		})
	}
}

func TestARunIsAttemptedForAnHourOrUntilTheNextIsDue(t *testing.T) {
	due := time.Date(2030, 1, 10, 3, 0, 0, 0, time.UTC)
	for expression, want := range map[string]time.Duration{"0 0 4 * * *": time.Hour, "0 */5 * * * *": 5 * time.Minute} {
		schedule, err := parse(expression)
		if err != nil {
			t.Fatal(err)
		}
		if got := lastAttemptTime(schedule, due).Sub(due); got != want {
			t.Errorf("%s: got %v, want %v", expression, got, want)
		}
	}
}
