package status

import (
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/realnet/wire"
)

// Without a leader, status shows each server's warnings. It mentions lost servers only if too few respond.
func TestStatusWithoutLeaderShowsWarnings(t *testing.T) {
	t.Parallel()
	members := []*wire.MemberStatus{{Id: 1}, {Id: 2}, {Id: 3}}
	replies := map[uint64]*wire.StatusReply{}
	for id := uint64(1); id <= 2; id++ {
		replies[id] = &wire.StatusReply{Id: id, Members: members, Warnings: []string{"it listens on loopback only"}}
		var text strings.Builder
		cli.Report(judgeReplies(replies).verdict(), &text)
		if got := text.String(); !strings.Contains(got, "n1: it listens on loopback only") ||
			strings.Contains(got, "permanently lost") != (id == 1) {
			t.Errorf("with %d of 3 up:\n%s", id, got)
		}
	}
}

// A copy from before a repair is told of once the server has its data again: until then the reason for the repair is.
func TestStatusTellsOfACopyFromBeforeARepair(t *testing.T) {
	members := []*wire.MemberStatus{{Id: 1, Address: "127.0.0.1:2056"}}
	for quarantine, want := range map[string]string{
		"": "keeps the corrupt copy in store/before-repair", "damaged": "n1 is replacing its data with a copy from the other servers: damaged",
	} {
		v := judgeReplies(map[uint64]*wire.StatusReply{
			1: {Id: 1, Role: wire.Role_ROLE_LEADER, Leader: 1, Members: members, Quarantine: quarantine, Aside: true},
		})
		if v.Health != "degraded" || len(v.Wrong) != 1 || !strings.Contains(v.Wrong[0], want) || !v.Members[0].Aside {
			t.Errorf("quarantine %q: %s, %q", quarantine, v.Health, v.Wrong)
		}
	}
}

// A server with a full disk is none that the cluster could count on.
func TestStatusCountsFullDisksAsLost(t *testing.T) {
	for full, want := range []string{"can lose 1", "can lose 0", "cannot accept", "cannot accept"} {
		replies := mixedReplies(chat.NewestLevel, "nnn")
		for id := range uint64(full) {
			replies[3-id].Full = true
		}
		if got := judgeReplies(replies).describeRedundancy(); !strings.HasPrefix(got, want) {
			t.Errorf("%d disks full: %q, want %q", full, got, want)
		}
	}
}

// Status names a failed backup also when it has to report a lost majority.
func TestStatusWithoutMajorityNamesBackups(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	v := View{Size: 1, Members: []MemberView{{ID: "n1", Backups: &backupView{AgeMs: -1, Error: "it has failed"}}}}
	v.computeHealth()
	v.printBackups(&out)
	if err := v.verdict(); out.String() != "n1 has no valid backup.\n" ||
		!strings.HasSuffix(err.Error(), "; backups of n1: it has failed") {
		t.Errorf("it prints %q, and ends with %q", out.String(), err)
	}
}
