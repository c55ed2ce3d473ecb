//go:build slow || nightly

package main

import (
	"strings"
	"testing"

	"parley/internal/tier"
)

// In a small working day every message reaches every page, also while the leader is killed.
func TestWorkdayDeliversEverything(t *testing.T) {
	tier.Nightly(t, "servers")
	var out strings.Builder
	if err := run(t.Context(), strings.Fields("people --people 100 --warmup 100ms --duration 2s --timeout 2m"), &out); err != nil {
		t.Fatal(err)
	}
	rows := strings.Split(strings.TrimSpace(out.String()), "\n")
	if cells := strings.Split(rows[len(rows)-1], " | "); len(rows) != 3 || cells[5] != "0" || strings.Contains(rows[2], ", and ") {
		t.Errorf("the table is\n%s", &out)
	}
}
