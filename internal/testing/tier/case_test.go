package tier

import (
	"cmp"
	"testing"
)

// ending notes how a test with a given name would have ended.
type ending struct {
	testing.TB
	name, how string
}

func (e *ending) Name() string          { return e.name }
func (e *ending) Fatalf(string, ...any) { e.how = cmp.Or(e.how, "failed") }
func (e *ending) Skipf(string, ...any)  { e.how = cmp.Or(e.how, "skipped") }

// A nightly case is skipped by day, and fails if no nightly part runs its test.
func TestNightlyCaseNeedsANightlyPart(t *testing.T) {
	Again(&ending{name: "TestListed"}, "promises")
	for name, want := range map[string]string{
		"TestListed/0.2/rooms": Size("skipped", ""),
		"TestListed":           "",
		"TestForgotten/0.2":    "failed",
	} {
		e := &ending{TB: t, name: name}
		NightlyCase(e, "0.2")
		if e.how != want {
			t.Errorf("%s has %q, want %q", name, e.how, want)
		}
	}
}
