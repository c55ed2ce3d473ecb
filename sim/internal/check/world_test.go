package check_test

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/describe"
	"parley/sim/internal/simtest"
	"parley/sim/internal/workload"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// A run without faults passes, and the checkers report each contradiction of their records of devices and commands.
func TestCheckersFindContradictedRecords(t *testing.T) {
	t.Parallel()
	for _, bug := range []struct {
		name, checker, says string
		plant               func(k *check.Checks)
	}{
		{"nothing", "", "", func(*check.Checks) {}},
		{"a device changes hands", "incarnation", "it had uid 999 before", func(k *check.Checks) {
			for dev := range k.Owners {
				k.Owners[dev] = 999
			}
		}},
		{"an answer stands where the log has another command", "exactly-once", "but that entry is command", func(k *check.Checks) {
			dev := k.Ledger.SignedInDevices(0)[0].ID
			k.OutcomeHeard(dev, 999, &replica.Reply{Class: session.Applied, Pos: replica.Pos{Epoch: 1, Index: 5}})
		}},
		{"a checker crashes", "exactly-once", "the checker crashed", func(k *check.Checks) {
			k.OutcomeHeard(session.DeviceID{}, 1, nil)
		}},
		{"a read is stale", "freshness", "request: " + describe.Query(replica.Whoami{}), func(k *check.Checks) {
			k.CheckReadIsFresh(0, replica.Whoami{}, 2, &replica.Reply{Class: session.Applied})
		}},
		{"an event is stored that no entry has made", "feed", "that the log did not produce", func(k *check.Checks) {
			k.Ledger.Model.Stored("n1", &chat.Event{Account: 1, N: 1 << 40, Index: uint64(len(k.Log) + 1)})
		}},
		{"a device in use is closed as idle", "accounts", "feeds that an entry closed differ", func(k *check.Checks) {
			idle := []chat.DeviceID{chat.DeviceID(k.Ledger.SignedInDevices(0)[0].ID)}
			at := chat.Stamp{Index: uint64(len(k.Log) + 1), Time: int64(k.Log[len(k.Log)-1].Time)}
			k.Ledger.Model.Apply(&chatmodel.Entry{Stamp: at, Command: chat.CloseIdle{Devices: idle}},
				&chat.Outcome{Closed: idle})
		}},
		{"a device is served without its token", "claims", "without that device's token", func(k *check.Checks) {
			for _, d := range k.Ledger.DevicesInOrder {
				d.Token[1]++
			}
		}},
	} {
		t.Run(bug.name, func(t *testing.T) {
			if checker, text := runCalm(bug.plant); checker != bug.checker || !strings.Contains(text, bug.says) {
				t.Errorf("%q says %q; want %q to say %q", checker, text, bug.checker, bug.says)
			}
		})
	}
}

// runCalm runs a simulation without faults, calls plant in the middle of it, and returns the failure.
func runCalm(plant func(*check.Checks)) (checker, text string) {
	p := simtest.Calm(3)
	p.Chaos = plan.Span(2500 * time.Millisecond)
	p.Liveness = plan.Liveness{}
	w := world.New(p, world.Config{Features: workload.Features()})
	w.After(1500*time.Millisecond, "plant", 0, func() { plant(w.Checks) })
	w.Live()
	if f := w.Result().Failure; f != nil {
		return f.Checker, f.Text
	}
	return "", ""
}
