package progress

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// The time left follows from the speed so far. Where it cannot be known, the time spent is shown.
func TestTextOfStep(t *testing.T) {
	for _, c := range []struct {
		done, total int64
		unit        Unit
		want        string
	}{
		{25, 100, Items, "25% (25 of 100), about 30s left"},
		{512 << 20, 4 << 30, Bytes, "12% (512.0 MiB of 4.00 GiB), about 1m10s left"},
		{999, 1000, Percent, "99%, about 1s left"},
		{0, 7, Items, "0% (0 of 7), 10s so far"},
		{-5, 7, Percent, "0%, 10s so far"},
		{9, 7, Percent, "finishing, 10s so far"},
		{1, 1 << 62, Percent, "0%, 10s so far"},
		{1 << 20, 0, Bytes, "1.0 MiB, 10s so far"},
		{0, 0, Items, "10s so far"},
	} {
		s := step{name: "work", total: c.total, unit: c.unit}
		s.done.Store(c.done)
		if got := s.text(10 * time.Second); got != "work: "+c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

// Short steps are not shown. Long ones fit the terminal, make way for other output and for inner steps,
// and leave nothing.
func TestLineOnTerminal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var screen strings.Builder
		l := &Line{terminal: &screen, columns: func() int { return 11 }}
		tick := func() { <-time.After(redrawInterval); synctest.Wait() }
		l.Start("short", 1, Items)()
		end := l.Start("outer", 4, Items)
		_, _ = io.Copy(io.Discard, l.Reader(strings.NewReader("x")))
		tick()
		fmt.Fprintln(l.Above(&screen), "news")
		endInner := l.Poll("inner", 2, Percent, func() int64 { return 1 })
		tick()
		endInner()
		l.Set(3)
		tick()
		end()
		end()
		tick()
		if got, want := strings.ReplaceAll(screen.String(), eraseLine, "|"),
			"|outer: 25%|news\n|inner: 50%||outer: 75%|"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// A pipe gets no progress.
func TestPipeStaysQuiet(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	synctest.Test(t, func(*testing.T) {
		l := New(w)
		defer l.Start("work", 2, Items)()
		l.Add(1)
		<-time.After(time.Minute)
		fmt.Fprintln(l.Above(w), "news")
	})
	w.Close()
	if got, _ := io.ReadAll(r); string(got) != "news\n" {
		t.Errorf("got %q", got)
	}
}
