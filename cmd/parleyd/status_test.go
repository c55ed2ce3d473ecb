package main

import (
	"encoding/json"
	"strings"
	"syscall"
	"testing"

	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

// status exits with 0 when all is well, 1 when something is wrong, 2 without a majority.
func TestStatus(t *testing.T) {
	t.Parallel()
	s := cluster(t, 3)
	realnettest.Until(t, "status to say that all is well", func() bool {
		code, out, _ := outcome(t, "status", "--server", s.addresses[1])
		t.Logf("code %d\n%s", code, out)
		return code == 0 && strings.Contains(out, "3 of 3 up") && strings.Contains(out, "can lose 1 more") && strings.Count(out, "ok at ") == 3
	})
	for i := range 2 {
		s.signal(i, syscall.SIGKILL)
		s.wait(i)
		want := 1 + i
		var v view
		realnettest.Until(t, "the verdict", func() bool {
			code, out, _ := outcome(t, "status", "--json", "--data", s.dirs[2])
			v = view{}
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

// A copy from before a repair is told of once the server has its data again: until then the reason for the repair is.
func TestStatusTellsOfACopyFromBeforeARepair(t *testing.T) {
	members := []*wire.MemberStatus{{Id: 1, Address: "127.0.0.1:2056"}}
	for quarantine, want := range map[string]string{"": "keeps the damaged one in store/before-repair", "damaged": "n1 is fetching its data again: damaged"} {
		v := judge(map[uint64]*wire.StatusReply{1: {Id: 1, Role: wire.Role_ROLE_LEADER, Leader: 1, Members: members, Quarantine: quarantine, Aside: true}})
		if v.Health != "degraded" || len(v.Wrong) != 1 || !strings.Contains(v.Wrong[0], want) || !v.Members[0].Aside {
			t.Errorf("quarantine %q: %s, %q", quarantine, v.Health, v.Wrong)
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
