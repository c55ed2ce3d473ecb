package cli

import (
	"strings"
	"testing"

	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// No hint names parleyd recover, because servers that seem to have stopped may have a leader behind a firewall.
func TestHintsNeverSuggestRecover(t *testing.T) {
	for name, c := range map[string]struct {
		replies []*wire.StatusReply
		want    string
	}{
		"the target has stopped":    {[]*wire.StatusReply{{Leader: 1}, {Leader: 1}, nil}, "the cluster has a leader"},
		"an election":               {[]*wire.StatusReply{{}, {}, nil}, UnknownMajorityRemedy},
		"a firewall hides the rest": {[]*wire.StatusReply{{}, nil, nil}, UnknownMajorityRemedy},
		"no server was contacted":   {nil, UnknownMajorityRemedy},
	} {
		if hint := unknownOutcomeRemedy(c.replies); strings.Contains(hint, "recover") || !strings.Contains(hint, c.want) {
			t.Errorf("%s: %s", name, hint)
		}
	}
	if hint := replaceRemedy(&serverdir.Home{ID: 1}); strings.Contains(hint, "recover") {
		t.Errorf("a server that cannot start knows nothing of the others, but says: %s", hint)
	}
}
