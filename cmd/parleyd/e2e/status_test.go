package e2e

import (
	"encoding/json"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/status"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// status exits with 0 when all is well, 1 when something is wrong, 2 without a majority.
func TestStatus(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := cluster(t, 3)
	realnettest.Until(t, "status to say that all is well", func() bool {
		code, out, _ := outcome(t, "status", "--server", s.Addresses[1])
		t.Logf("code %d\n%s", code, out)
		return code == 0 && strings.Contains(out, "3 of 3 up") && strings.Contains(out, "can lose 1 more") && strings.Count(out, "ok at ") == 3
	})
	for i := range 2 {
		s.Signal(i, syscall.SIGKILL)
		s.Wait(i)
		want := 1 + i
		var v status.View
		realnettest.Until(t, "the verdict", func() bool {
			code, out, _ := outcome(t, "status", "--json", "--data", s.Dirs[2])
			v = status.View{}
			if err := json.Unmarshal([]byte(out), &v); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			return code == want && v.Up == 2-i
		})
		if v.Size != 3 || len(v.Members) != 3 || v.Members[i].State != "down" {
			t.Errorf("%+v", v)
		}
	}
}

// version and completion work.
func TestSmallCommands(t *testing.T) {
	if code, out, _ := outcome(t, "version"); code != 0 || !strings.HasPrefix(out, "parleyd ") {
		t.Errorf("%d %q", code, out)
	}
	if code, out, _ := outcome(t, "completion", "bash"); code != 0 || !strings.Contains(out, "parleyd") {
		t.Errorf("%d %q", code, out)
	}
}
