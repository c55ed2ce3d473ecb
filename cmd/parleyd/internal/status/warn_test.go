package status

import (
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/realnet/wire"
)

// A problem keeps its topic while its numbers and reasons change, and while it gets worse.
func TestProblemsKeepTheirTopics(t *testing.T) {
	topics := func(r *wire.StatusReply, between ...string) (list []string) {
		r.Id = 1
		r.Members = []*wire.MemberStatus{{Id: 1}}
		r.WarningTopics = []string{"certificate"}
		l, _ := judgeReplies(map[uint64]*wire.StatusReply{1: r}, between...).warningInput("n1")
		for _, w := range l.Problems {
			list = append(list, w.Topic)
			if len(w.Text) > chat.MaxWarning {
				t.Errorf("%s has %d bytes", w.Topic, len(w.Text))
			}
		}
		return list
	}
	early := topics(&wire.StatusReply{ShortOfSpace: true, Warnings: []string{"it ends in 9 days"},
		Backups: &wire.BackupStatus{Error: "no space"}},
		"the clock of n1 is 12s behind that of n2, so messages can get wrong dates: synchronize them",
		"n1 has no link to n2: refused")
	late := topics(&wire.StatusReply{Full: true, Warnings: []string{"it has ended"},
		Backups: &wire.BackupStatus{Error: strings.Repeat("ü", 900)}},
		"the clock of n1 is 1m3s behind that of n2, so messages can get wrong dates: synchronize them",
		"n1 has no link to n2: timeout")
	if !slices.Equal(early, late) || len(slices.Compact(slices.Sorted(slices.Values(late)))) != 5 {
		t.Errorf("topics %q, later %q", early, late)
	}
}

// A warning about the shared name stays the same when another server takes over reporting it.
func TestWarningsOfTheClusterNameNoServer(t *testing.T) {
	for id := range uint64(2) {
		r := &wire.StatusReply{Id: id + 1, Members: []*wire.MemberStatus{{Id: id + 1}},
			Warnings: []string{"it is not renewed"}, WarningTopics: []string{"cluster certificate of chat.test"}}
		l, _ := judgeReplies(map[uint64]*wire.StatusReply{r.Id: r}).warningInput("n1")
		if len(l.Problems) != 1 || l.Problems[0].Topic != r.WarningTopics[0] {
			t.Errorf("n%d reports %+v", r.Id, l.Problems)
		}
	}
}
