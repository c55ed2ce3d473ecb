package status

import (
	"strings"
	"testing"

	"parley/realnet/wire"
)

// A long operation appears in every form of the output, and doesn't change the cluster's health.
func TestStatusShowsTasks(t *testing.T) {
	v := judgeReplies(map[uint64]*wire.StatusReply{1: {
		Id: 1, Leader: 1, Role: wire.Role_ROLE_LEADER, Members: []*wire.MemberStatus{{Id: 1, Linked: true}},
		Tasks: []*wire.Task{{Name: "creating a snapshot", Done: 1, Total: 4, LeftMs: 90_000}},

		IndexBuild: &wire.IndexBuild{Done: 1, Total: 2},
	}})
	output := func(onScreen, asJSON bool) string {
		var b strings.Builder
		v.onScreen = onScreen
		if err := v.print(&b, asJSON); err != nil {
			t.Fatal(err)
		}
		return b.String()
	}
	if got := output(true, false); !strings.Contains(got, "n1 is creating a snapshot: 25%, about 1m30s left\n") {
		t.Errorf("at a terminal:\n%s", got)
	}
	if !strings.Contains(output(true, false), "building") || !strings.Contains(output(false, false), "building") {
		t.Errorf("the index build must appear at a terminal and in a pipe:\n%s\n%s", output(true, false), output(false, false))
	}
	if got := output(false, true); !strings.Contains(got, `snapshot","done":1,"total":4,"left_ms":90000}]`) {
		t.Errorf("as JSON:\n%s", got)
	}
	if got := output(false, false); !strings.Contains(got, "snapshot") || v.Health != "ok" {
		t.Errorf("health %s, piped:\n%s", v.Health, got)
	}
}
