package world

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	lin "parley/linearizability"
	"parley/sim/internal/check"
	"parley/sim/plan"
)

// runWithFuzzer is a world of one server that has lived through some faults and a crowd, and is not judged yet.
func runWithFuzzer(t *testing.T, faults ...plan.Fault) *World {
	t.Helper()
	w := start(plan.Plan{Seed: 1, Voters: 1, Clients: 2, Newest: true, Chaos: plan.Span(3 * time.Second),
		Knobs:   plan.DefaultKnobs(),
		Network: plan.ReliableNetwork(), Faults: faults,
		Ops: []plan.Op{{ID: 1, Kind: plan.DoSend}, {ID: 2, Kind: "crowd"}, {ID: 3, Kind: "crowd"}}})
	w.Live()
	if w.Failed() {
		t.Fatal(w.Failure())
	}
	return w
}

// Porcupine notices a wrong number, and the audits a wrong position, between a restore and a rollback, and one after both.
func TestEpilogueIsJudgedAfterRestoreAndRollback(t *testing.T) {
	t.Parallel()
	w := runWithFuzzer(t, plan.Fault{ID: 4, Kind: plan.BackupRestore, On: "n1", At: plan.Span(2 * time.Second)},
		plan.Fault{ID: 5, Kind: plan.ClusterRollback, On: "n1"})
	if w.checkEpilogueHistories() != nil || len(w.epilogueHistories) != 2 {
		t.Fatalf("%d histories, failure %v", len(w.epilogueHistories), w.Failure())
	}
	for n, h := range w.epilogueHistories {
		for checker, other := range map[string]string{"history": check.Porcupine, check.Porcupine: "history"} {
			var send *lin.Event
			for i := range h.Events {
				if e := &h.Events[i]; e.E == lin.OK && len(e.Conv) == 2 { // a DM with oneself may have any number of notices
					send = e
				}
			}
			right := *send
			send.Seq += 100
			send.Pos = 1
			w.ClearFailure()
			w.Without = []string{other}
			if w.checkEpilogueHistories() != h.History {
				t.Fatalf("%s misses a wrong number in history %d", checker, n)
			}
			wantInFailure(t, w, checker, "in the history of the final phase")
			*send = right
		}
	}
}

// A failure's past has the last command that changed an account, a device, a room or a message, however
// each of them names it.
func TestPastHasTheLastChangeOfEachThing(t *testing.T) {
	t.Parallel()
	w := runWithFuzzer(t)
	lastChange := map[string]uint64{}
	for _, e := range w.Checks.Ledger.Executed {
		r := e.Result
		at := uint64(e.At)
		if r.Code != chat.OK {
			continue
		}
		switch c := e.Command.(type) {
		case chat.SetRole, chat.Suspend:
			lastChange[fmt.Sprint("account ", r.UID)] = at
		case chat.ChangeRoom:
			lastChange[fmt.Sprintf("room {id %d}", r.Conversation)] = at
		case chat.Edit:
			lastChange[fmt.Sprintf("message %d of conversation %d", c.Seq, r.Conversation)] = at
		}
		for _, id := range e.Closed {
			lastChange["device "+w.Model().DeviceName(id)] = at
		}
	}
	if len(lastChange) < 8 {
		t.Fatalf("the crowd has changed only %v", lastChange)
	}
	for thing, at := range lastChange {
		w.ClearFailure()
		w.Fail("answers", "something is wrong with %s", thing)
		if !slices.ContainsFunc(w.Failure().Past, func(line string) bool {
			return strings.Contains(line, fmt.Sprintf("entry %d:", at))
		}) {
			t.Errorf("the past of %s lacks entry %d, %s:\n%s",
				thing, at, w.explainer.EntryText(at), strings.Join(w.Failure().Past, "\n"))
		}
	}
}
