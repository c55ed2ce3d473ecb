package sim

import (
	"cmp"
	"flag"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/coverage"
	"parley/sim/internal/scenario"
	"parley/sim/plan"
)

var ruleWorlds = flag.Uint64("rule-worlds", 0, "how many worlds TestRules runs (default: a few)")

// rulesPlan has one server and no faults. Of twenty plans, twelve have a swarm, four the chat fuzzer's stories and four
// its sign-ins. Every second plan has erasure.
func rulesPlan(seed uint64) Plan {
	p := Plan{Format: 1, Profile: plan.Lite, Seed: seed, Voters: 1, Clients: 1, Chaos: plan.Span(125 * time.Millisecond),
		Knobs:   plan.DefaultKnobs(),
		Network: plan.ReliableNetwork(), AllRules: true, Password: seed%3 != 0, Multi: seed%5 < 2}
	if seed%2 == 1 {
		p.Knobs.PurgeAfter = plan.Span(300 * time.Millisecond)
	}
	if seed%20 < 12 {
		p.Faults = []Fault{{ID: 1, Kind: scenario.Swarm, Arg: 1500}}
		return p
	}
	kind := plan.OpKind("crowd")
	if seed%20 >= 16 {
		kind = "sign-in-crowd"
	}
	for id := range uint64(10) {
		p.Ops = append(p.Ops, plan.Op{ID: id + 1, Kind: kind})
	}
	return p
}

// Each command of a crowd does to core/chat what it does to the model. Every command succeeds somewhere, and every
// listed refusal, limit and situation is met. Each new move changes all worlds, so further worlds run while something
// rare is not met. The plain tier only compares the commands of the first run with the model.
func TestRules(t *testing.T) {
	tier.Again(t, "slow")
	tier.Again(t, "sweeps")
	t.Parallel()
	met := map[string]int{}
	fixed := cmp.Or(*ruleWorlds, tier.Sample[uint64](t, 1, 0)) // 0 means as many as it takes to meet everything
	least := cmp.Or(fixed, tier.Size[uint64](20, 200))
	var seed, ran uint64
	lacksSome := func() bool { return ran == seed && fixed == 0 && !t.Failed() && len(unmet(met)) > 0 }
	for ; seed < least || (seed < 64 && lacksSome()); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if seed >= least {
				t.Logf("not met yet: %q", unmet(met))
			}
			w := Options{}.newWorld(rulesPlan(seed))
			w.Live()
			r := w.Result()
			judge(t, fmt.Sprintf("-run 'TestRules/^%d$' -rule-worlds=%d", seed, seed+1), &r)
			t.Logf("%d entries", r.Stats.Committed)
			if r.Stats.Committed < 1000 && r.Failure == nil {
				t.Error("servers have refused a third of the crowd's commands before the log")
			}
			countMet(met, w.Checks.Ledger.Model, &r)
			ran++
		})
	}
	if lacksSome() {
		t.Errorf("no world has met these. Add moves that lead there to sim/internal/chatfuzz/swarm_topics.go:\n%s",
			strings.Join(unmet(met), "\n"))
	}
}

func outcomeName(command string, code chat.Code) string {
	return command + " " + cmp.Or(string(code), "succeeds")
}

func eventName(kind chat.EventKind) string { return fmt.Sprint("an event of kind ", kind) }

// countMet adds the outcomes, limits, events and marks of a world.
func countMet(met map[string]int, m *chatmodel.Model, r *Result) {
	for index := range r.Stats.Committed {
		cmd, result := m.CommandAt(index + 1)
		for cmd != nil {
			met[outcomeName(reflect.TypeOf(cmd).Name(), result.Code)]++
			by, _ := cmd.(chat.ByOperator)
			post, _ := cmd.(chat.Post)
			cmd = cmp.Or(by.Command, post.InnerCommand())
		}
		if limit, _, ok := strings.Cut(result.Label, "="); ok {
			met[limit]++
		}
	}
	for _, a := range m.Accounts() {
		for n := range a.Length(chatmodel.Now) {
			met[eventName(m.Event(a.UID, n+1).Kind)]++
		}
	}
	for mark, n := range r.Stats.Marks {
		met[string(mark)] += n
	}
}

// beyondTheCrowd are the commands that need uploads, a certificate authority, a restore or months. Other
// worlds have those.
var beyondTheCrowd = strings.Fields(`ReserveFile StoreFiles LoseFiles ExpireFiles DropFile SetPhoto SetBucket
	AddEmoji RemoveEmoji
	SetDomain BeginOrder UpdateOrder RenewCertificates ConfirmRestore AmendRestore RestrictRestore CloseIdle Rewind`)

// unmet lists what some world must meet, and none has.
func unmet(met map[string]int) []string {
	wanted := strings.Fields(`daily-bytes max-rooms max-created max-joined max-added max-added-person max-added-room max-members
		cluster-rooms cluster-memberships max-scheduled cluster-scheduled scheduled-bytes max-ahead reminder`)
	for _, cmd := range chat.Commands() {
		name := reflect.TypeOf(cmd).Name()
		if !slices.Contains(beyondTheCrowd, name) && !slices.Contains(onlyForOldData, name) {
			wanted = append(wanted, outcomeName(name, chat.OK))
		}
		for _, code := range chatfuzz.WantedErrors[name] {
			wanted = append(wanted, outcomeName(name, code))
		}
	}
	for kind := chat.MessageEvent; kind.Level() != 0; kind++ {
		if kind != chat.ErasedEvent { // no feed stores it
			wanted = append(wanted, eventName(kind))
		}
	}
	for _, mark := range []Mark{coverage.AlertRead, coverage.AlertMessageDeleted, coverage.HookPosted, coverage.BotPosted,
		coverage.BotCommanded, coverage.BotLoggedIn,
		coverage.RoomHandedOver, coverage.HookHandedOver, coverage.LeaversTokenRevoked, coverage.BotRead,
		coverage.ManyMentioned,
		coverage.IdlestDeviceReplaced, coverage.GuestRemovedByInviter, coverage.LateImported, coverage.ImportAmended,
		coverage.WarningsRepeated,
		"repeated post answered as the first", coverage.RoomImported, coverage.GroupImported, coverage.DirectImported,
		coverage.ItemScheduledByBot, coverage.ItemSentToThread, coverage.ItemSentLate, coverage.ReminderRepeated,
		coverage.ReminderHidesTarget, coverage.StatusEnded} {
		wanted = append(wanted, string(mark))
	}
	for _, mark := range slices.Concat(coverage.SignInMarks(), coverage.UserGroupMarks(), coverage.AudienceMarks(),
		coverage.RevocationMarks()) {
		wanted = append(wanted, string(mark))
	}
	return slices.DeleteFunc(wanted, func(what string) bool { return met[what] > 0 })
}
