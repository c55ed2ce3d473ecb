//go:build slow || nightly

package bootstrapio

import (
	"context"
	"strings"
	"testing"

	"parley/realnet/wire"
)

// An empty founder suggests a token only while the cluster has a majority that can create one.
func TestHintForEmptyFounderNeedsNoLostMajority(t *testing.T) {
	members := []*wire.MemberStatus{{Id: 1, Address: "a:1"}, {Id: 2, Address: "b:1"}, {Id: 3, Address: "c:1"}}
	for want, replies := range map[string][]reply{
		"parleyd recover": {{}, {}, {status: &wire.StatusReply{Id: 3, Members: members}}},
		"--instead-of n1": {{}, {status: &wire.StatusReply{Id: 2, Leader: 3, Members: members}},
			{status: &wire.StatusReply{Id: 3, Leader: 3, Role: wire.Role_ROLE_LEADER, Members: members}}},
	} {
		got := joinAdvice("a:1", replies)
		if !strings.Contains(got, want) || strings.Contains(got, "invite") == strings.Contains(got, "recover") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	silent := reply{err: context.DeadlineExceeded}
	cutOff := reply{status: &wire.StatusReply{Id: 3, Members: members}}
	if got := howToJoin("a:1", []reply{{}, silent, cutOff, silent, silent}); strings.Contains(got, "recover") {
		t.Errorf("the silent servers may have a leader, but the hint is %q", got)
	}
}
