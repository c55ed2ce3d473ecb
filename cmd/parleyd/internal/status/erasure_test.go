package status

import (
	"strings"
	"testing"

	"parley/core/replica"
	"parley/realnet/wire"
)

// Status names each server that may still hold erased data, with the reason. Waiting is a problem only
// after ten minutes.
func TestStatusOfErasure(t *testing.T) {
	type erasure = wire.ErasureStatus
	for _, c := range []struct {
		third                 *wire.StatusReply
		reasons, shown, topic string
	}{
		{&wire.StatusReply{Erasure: &erasure{Last: 9, Purged: 9}}, "",
			"Erasure: done on all servers, up to entry 9\n", ""},
		{nil, "down", "n3 is not responding and will erase the data when it returns", "n3 down"},
		{&wire.StatusReply{}, "unknown", "n3 doesn't report its progress", ""},
		{&wire.StatusReply{Quarantine: "rot", Aside: true, Erasure: &erasure{}}, "quarantined set_aside",
			"before-repair", "n3 repair"},
		{&wire.StatusReply{Quarantine: replica.Joining, Erasure: &erasure{}}, "behind",
			"once it has caught up", "n3 joining"},
		{&wire.StatusReply{Erasure: &erasure{Last: 5, Purged: 5}}, "behind", "n3 will erase", ""},
		{&wire.StatusReply{Erasure: &erasure{Last: 9, Purged: 9, ToDelete: 1204}}, "sweeping", "1,204 messages", ""},
		{&wire.StatusReply{Erasure: &erasure{Last: 9, Purged: 9, Blanking: true}}, "sweeping", "erased text", ""},
		{&wire.StatusReply{Erasure: &erasure{Last: 9, WaitingMs: 600_000}}, "purging", "waited 10m0s so far\n", ""},
		{&wire.StatusReply{Erasure: &erasure{Last: 9, WaitingMs: 601_000, Why: "no\nroom"}}, "overdue",
			"after 10m1s: no room\n", "n3 erasure"},
		{&wire.StatusReply{Erasure: &erasure{Last: 9, Purged: 9, Files: 1, InputLog: true, BeforeRecover: true,
			OldDirectories: []*wire.OldDirectory{{Path: "d/before-recover-5"}}}},
			"files input_log before_recover", "--diary", ""},
		{&wire.StatusReply{Erasure: &erasure{Last: 9, Purged: 9, BeforeRecover: true,
			OldDirectories: []*wire.OldDirectory{{Path: "d/before-recover-5"}}}},
			"before_recover", "d/before-recover-5, which never expires", ""},
		{&wire.StatusReply{Erasure: &erasure{Last: 9, Purged: 9, RemovedServers: []uint64{3, 4}, DeletedServers: []uint64{4}}},
			"removed", "parleyd members confirm-deleted n3\n", ""},
	} {
		v := judgeErasure(&erasure{Last: 9, Purged: 9}, c.third)
		var reasons, topics []string
		for _, h := range v.Erasure.MayHold {
			reasons = append(reasons, h.Reason)
			if h.Server != "n3" {
				t.Errorf("%v: names %+v", c.third, h)
			}
		}
		look, _ := v.warningInput("n1")
		for _, warn := range look.Problems {
			topics = append(topics, warn.Topic)
		}
		var out strings.Builder
		err := v.print(&out, false)
		reasonsFit := strings.Join(reasons, " ") == c.reasons && v.Erasure.Done == (c.reasons == "")
		warningsFit := strings.Join(topics, ",") == c.topic && (v.verdict() == nil) == (c.topic == "")
		if err != nil || !strings.Contains(out.String(), c.shown) || !reasonsFit || !warningsFit {
			t.Errorf("%v: reasons %q, topics %q, verdict %v, shown is\n%s", c.third, reasons, topics, v.verdict(), &out)
		}
	}
	if v := judgeErasure(&erasure{}, nil); !v.Erasure.Done {
		t.Errorf("nothing was ever erased: %+v", v.Erasure)
	}
	if out, _ := printed(judgeErasure(&erasure{Reports: 2}, nil), false); !strings.Contains(out, "Reports: 2 open") {
		t.Errorf("open reports are not shown:\n%s", out)
	}
	long := &erasure{Last: 9, ToDelete: 1, SweepingMs: 601_000}
	if v := judgeErasure(long, &wire.StatusReply{Erasure: long}); len(v.Wrong) != 1 ||
		v.topicByProblem[v.Wrong[0]] != "cluster erasure" {
		t.Errorf("a long sweep: %q", v.Wrong)
	}
}

// judgeErasure is the view of a leader and a follower that are as far as e says, and of a third server.
func judgeErasure(e *wire.ErasureStatus, third *wire.StatusReply) *View {
	replies := map[uint64]*wire.StatusReply{1: {Role: wire.Role_ROLE_LEADER, Applied: 10, Erasure: e},
		2: {Applied: 10, Erasure: e}}
	if third != nil {
		replies[3] = third
	}
	for id, r := range replies {
		r.Id = id
		r.Leader = 1
		r.Members = []*wire.MemberStatus{{Id: 1}, {Id: 2}, {Id: 3}}
	}
	return judgeReplies(replies)
}
