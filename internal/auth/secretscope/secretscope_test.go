package secretscope

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Each step is "VERB SECRET SERVICE", after "!" if the secret must be withheld. Every step uses a new Record, as after a
// restart.
func TestSecretStaysWithItsService(t *testing.T) {
	for name, c := range map[string]struct {
		grace time.Duration
		steps string
	}{
		"the first use decides":          {0, "use old a, !use old b, !check old b, use old a"},
		"a new secret is a new choice":   {0, "use old a, use new b, !use old b, !use new a"},
		"an operator can reuse one":      {0, "use old a, allow old b, use old b, use old a, !use old c"},
		"a check records nothing":        {0, "check old a, use old b"},
		"a rotated secret stays":         {0, "use old a, use new a, !use new b"},
		"a replacement may move once":    {time.Hour, "use old a, use new a, check new b, use new b, !use new c, !use old b"},
		"one added after a switch stays": {time.Hour, "use old a, use new b, !use new c"},
		"the first secret never moves":   {time.Hour, "use old a, !check old b, !use old b"},
		"an operator's choice is final":  {time.Hour, "use old a, use new a, allow new a, !use new b"},
		"the grace period ends":          {time.Nanosecond, "use old a, use new a, !use new b"},
	} {
		dir := t.TempDir()
		for step := range strings.SplitSeq(c.steps, ", ") {
			text, isWithheld := strings.CutPrefix(step, "!")
			words := strings.Fields(text)
			r := For(dir, "password")
			r.Grace = c.grace
			do := map[string]func(string, string) error{"use": r.Use, "check": r.Check, "allow": r.Allow}[words[0]]
			if err := do(words[1], words[2]); (err != nil) != isWithheld {
				t.Errorf("%s: %s: %v", name, step, err)
			}
		}
	}
}

// A corrupt record withholds the secret until an operator provides it again.
func TestCorruptRecordFailsClosed(t *testing.T) {
	r := For(t.TempDir(), "password")
	if err := os.WriteFile(r.path, []byte("[{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if r.Use("secret", "a") == nil || r.Check("secret", "a") == nil {
		t.Error("the secret may be sent although its service is unknown")
	}
	if err := errors.Join(r.Allow("secret", "a"), r.Use("secret", "a")); err != nil {
		t.Error(err)
	}
}

// A server that can't write the record still uses the secret, and only for its first service.
func TestUnwritableRecord(t *testing.T) {
	r := For(filepath.Join(t.TempDir(), "missing"), "password")
	if err := r.Use("secret", "a"); err != nil {
		t.Error(err)
	}
	if err := r.Use("secret", "b"); !errors.Is(err, ErrOtherService) {
		t.Errorf("got %v, want %v", err, ErrOtherService)
	}
}
