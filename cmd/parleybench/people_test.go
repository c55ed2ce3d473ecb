package main

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// In a small working day every message reaches every page, also while the leader is killed.
func TestWorkdayDeliversEverything(t *testing.T) {
	tier.Nightly(t, "servers")
	var out strings.Builder
	if err := run(
		t.Context(), strings.Fields("people --people 100 --warmup 100ms --duration 2s --timeout 2m"), &out,
	); err != nil {
		t.Fatal(err)
	}
	rows := strings.Split(strings.TrimSpace(out.String()), "\n")
	if cells := strings.Split(rows[len(rows)-1], " | "); len(rows) != 3 || cells[5] != "0" ||
		strings.Contains(rows[2], ", and ") {
		t.Errorf("the table is\n%s", &out)
	}
}

// Pages and terminals get through each fault on one cluster, with every message. Their absence and the
// election are seen.
func TestFaultsInTurn(t *testing.T) {
	tier.Nightly(t, "servers")
	const args = "people --people 30 --rate 10 --warmup 0s --settle 1s --duration 200ms --timeout 2m --json " +
		"--fault kill,stall,stop,freeze"
	for _, apps := range []string{"", " --terminals --messages-only"} {
		var out strings.Builder
		if err := run(t.Context(), strings.Fields(args+apps), &out); err != nil ||
			strings.Count(out.String(), "\n") != 4 {
			t.Fatalf("%s: %v\n%s", apps, err, &out)
		}
		for line := range strings.Lines(out.String()) {
			var r faultResult
			err := json.Unmarshal([]byte(line), &r)
			unseen := r.Fault != "stall" && (r.Visible == 0 || r.Elections == 0)
			if err != nil || unseen || r.Missing+r.Away > 0 || r.OthersP99 == 0 {
				t.Errorf("%s: %s", apps, line)
			}
		}
	}
}

// A flood's commands are applied, and other accounts' sends are answered meanwhile.
func TestFloodIsApplied(t *testing.T) {
	tier.Nightly(t, "servers")
	cells := lastRow(t,
		"people --people 70 --connections 8 --rate 20 --flood edit --warmup 0s --duration 1s --timeout 2m")
	applied := cells[1]
	refused := cells[2]
	failed := cells[7]
	if applied == "0" || refused != "" || failed != "0" {
		t.Errorf("the row is %q", cells)
	}
}

// Followers answer reads although two round trips take longer than an election timeout.
func TestDistantFollowersAnswerReads(t *testing.T) {
	tier.Nightly(t, "servers")
	if cells := lastRow(
		t, "--start 3 --connections 1 --rate 10 --distance 150 --duration 3s --timeout 2m",
	); slices.Contains(cells, "none answered") {
		t.Errorf("the row is %q", cells)
	}
}

func lastRow(t *testing.T, args string) (cells []string) {
	t.Helper()
	var out strings.Builder
	if err := run(t.Context(), strings.Fields(args), &out); err != nil {
		t.Fatal(err)
	}
	rows := strings.Split(strings.TrimSpace(out.String()), "\n")
	return strings.Split(rows[len(rows)-1], " | ")
}

// A page that has given up does not wait for its turn to dial.
func TestAbandonedDialLeavesTheQueue(t *testing.T) {
	dialSemaphore <- struct{}{}
	defer func() { <-dialSemaphore }()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if awaitTurnToDial(ctx) == nil {
		t.Error("it may dial")
	}
}
