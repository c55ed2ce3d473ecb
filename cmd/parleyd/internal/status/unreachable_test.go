package status

import (
	"slices"
	"testing"

	"parley/realnet/wire"
)

// Seen from n3, which has no link to the leader, the cluster is degraded if n2 hears the leader, and down otherwise.
func TestBrokenLinkIsNoOutage(t *testing.T) {
	for seenByN2, health := range map[*wire.MemberStatus]string{
		{Id: 1, Linked: true, HeardMs: 20}:                       "degraded",
		{Id: 1, Linked: true, HeardMs: 1500}:                     "no majority",
		{Id: 1, HeardMs: 20}:                                     "no majority",
		{Id: 1, Linked: true, HeardMs: 20, LinkError: "refused"}: "no majority",
	} {
		v := judgeReplies(map[uint64]*wire.StatusReply{
			2: {Id: 2, Leader: 1, UptimeMs: 60_000, Members: []*wire.MemberStatus{seenByN2, {Id: 2}, {Id: 3}}},
			3: {Id: 3, UptimeMs: 60_000,
				Members: []*wire.MemberStatus{{Id: 1, LinkError: "timeout"}, {Id: 2}, {Id: 3}}},
		})
		namesLink := slices.Contains(v.Wrong, "n3 cannot connect to n1: timeout")
		if v.Health != health || (health == "degraded" && (!namesLink || v.describeRedundancy() != "can lose 0 more")) {
			t.Errorf("n2 reports %v: %s, %s, %q", seenByN2, v.Health, v.describeRedundancy(), v.Wrong)
		}
	}
}
