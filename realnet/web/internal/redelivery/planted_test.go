package redelivery

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// The property fails for each of these bugs in the machine.
func TestPropertyFindsPlantedBugs(t *testing.T) {
	tier.Nightly(t, "api")
	original, err := filepath.Abs("machine.go")
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile(original)
	if err != nil {
		t.Fatal(err)
	}
	for _, bug := range []struct{ name, right, wrong, finding string }{
		{"the cursor passes an open envelope", "min(cursor, m.open[i].Place.After)", "m.passed", "the bot misses"},
		{"a socket ignores the open envelopes", "range in.Delivery.Open {", "range m.givenUp {", "the bot misses"},
		{"a socket ignores the noted place", "m.through = in.Delivery.Through", "", "comes again|comes as attempt"},
		{"a late acknowledgement is not noted", "m.storedHasDone = true", "", "comes again|the cluster has"},
		{"a closing socket notes nothing", "isAhead || m.note != noNote", "isAhead && false", "comes again"},
		{"a repeat comes early", "AckTimeout = time.Minute", "AckTimeout = time.Minute / 2", "comes as attempt"},
		{"time counts after the ping", "m.expire(in.Pinged)", "m.expire(now)", "is given up"},
		{"it gives up early", "e.Timeouts >= MaxRetries", "e.Timeouts >= MaxRetries-1", "is given up"},
		{"it never gives up", "e.Timeouts >= MaxRetries", "false", "comes as attempt 4"},
		{"the setting is ignored", "MaxRetries && !m.stored.RetryForever", "MaxRetries", "is given up"},
	} {
		t.Run(bug.name, func(t *testing.T) {
			if strings.Count(string(source), bug.right) != 1 {
				t.Fatalf("machine.go does not have %q once", bug.right)
			}
			planted := filepath.Join(t.TempDir(), "machine.go")
			overlay := filepath.Join(t.TempDir(), "overlay.json")
			writeFile(t, planted, strings.Replace(string(source), bug.right, bug.wrong, 1))
			writeFile(t, overlay, fmt.Sprintf(`{"Replace": {%q: %q}}`, original, planted))
			text, err := exec.Command("go", "test", "-vet=off", "-overlay", overlay, "-run", "TestAnyBot", ".",
				"-rapid.seed=1", "-rapid.checks=2000", "-rapid.nofailfile", "-rapid.shrinktime=0").CombinedOutput()
			if err == nil || !regexp.MustCompile(bug.finding).Match(text) {
				t.Errorf("want %q, got %v:\n%.2000s", bug.finding, err, text)
			}
		})
	}
}

func writeFile(t *testing.T, path, text string) {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
