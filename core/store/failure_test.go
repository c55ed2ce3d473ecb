package store

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

// A disk that does not answer is tried again for about a minute, a full one for ever, and what nobody
// judged not at all.
func TestRestarts(t *testing.T) {
	for _, c := range []struct {
		err   error
		lives int // 100: no end
	}{
		{errors.New("anything"), 0},
		{&Failure{StayOff, errors.New("wrong directory")}, 0},
		{fmt.Errorf("open: %w", &Failure{TryAgain, errors.New("input/output error")}), maxRestarts},
		{fmt.Errorf("open: %w", &Failure{AwaitRoom, errors.New("no space left")}), 100},
	} {
		var r RestartBackoff
		lives := 0
		waited := time.Duration(0)
		for lives < 100 {
			pause, again := r.Next(c.err, time.Millisecond)
			if !again {
				break
			}
			if pause <= 0 || pause > maxRestartDelay {
				t.Fatalf("%v: a pause of %v", c.err, pause)
			}
			lives++
			waited += pause
		}
		if lives != c.lives || (lives == maxRestarts && waited < 30*time.Second) {
			t.Errorf("%v: %d more lives in %v, want %d", c.err, lives, waited, c.lives)
		}
		if _, again := r.Next(c.err, time.Hour); again != (c.lives > 0) {
			t.Errorf("%v after a long life: again %t", c.err, again)
		}
	}
}

// Damage is believed if it is found twice and nothing was refused meanwhile. All else is tried again, or
// waits for room.
func TestLookTwice(t *testing.T) {
	clean := Look{}
	rows := Look{Verdict: StateDamaged, Why: "a row"}
	entry := Look{Verdict: EntryDamaged, Why: "an entry"}
	failed := rows
	full := rows
	failed.Failed = errors.New("read: input/output error")
	full.Failed = fmt.Errorf("open: %w", &Failure{AwaitRoom, errors.New("too many open files")})
	for _, c := range []struct {
		name   string
		looks  []Look
		want   Verdict
		ending Ending // StayOff: no error
	}{
		{"intact", []Look{clean}, Clean, StayOff},
		{"damaged", []Look{rows, rows}, StateDamaged, StayOff},
		{"a read fails", []Look{failed}, 0, TryAgain},
		{"a read fails the second time", []Look{rows, failed}, 0, TryAgain},
		{"damaged only once", []Look{rows, clean}, 0, TryAgain},
		{"damaged otherwise", []Look{rows, entry}, 0, TryAgain},
		{"no descriptors", []Look{full}, 0, AwaitRoom},
	} {
		n := 0
		got, err := ConfirmCorruption(func() Look { n++; return c.looks[n-1] })
		switch {
		case n != len(c.looks):
			t.Errorf("%s: %d looks, want %d", c.name, n, len(c.looks))
		case EndingOf(err) != c.ending || (err != nil) != (c.ending != StayOff):
			t.Errorf("%s: error %v with ending %d, want %d", c.name, err, EndingOf(err), c.ending)
		case err == nil && got.Verdict != c.want:
			t.Errorf("%s: %v, want %v", c.name, got.Verdict, c.want)
		}
	}
}
