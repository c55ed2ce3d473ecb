package status

import (
	"testing"

	"parley/realnet/wire"
)

// Administrators hear of a copy of a server, although the cluster is healthy.
func TestCopyReachesAdministrators(t *testing.T) {
	v := judgeReplies(map[uint64]*wire.StatusReply{1: {
		Id: 1, Leader: 1, Role: wire.Role_ROLE_LEADER, Members: []*wire.MemberStatus{{Id: 1, Linked: true}},
		WarningTopics: []string{clonedServerTopic + "n3"}, Warnings: []string{"a copy of n3 was started"},
	}})
	look, _ := v.warningInput("n1")
	if v.Health != "ok" || len(look.Problems) != 1 || look.Problems[0].Text != "a copy of n3 was started" {
		t.Errorf("health %s, warnings %v", v.Health, look.Problems)
	}
}
