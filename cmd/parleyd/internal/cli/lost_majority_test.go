package cli

import (
	"context"
	"errors"
	"strings"
	"testing"

	"parley/realnet"
	"parley/realnet/wire"
)

// A hint names parleyd recover only if no server knows a leader and too many have stopped to elect one.
func TestRecoverIsSuggestedOnlyWithoutMajority(t *testing.T) {
	refused := errors.New("dial tcp 127.0.0.1:2056: connect: connection refused")
	unresolved := errors.New("lookup n2.test on 127.0.0.1:53: read: connection refused")
	silent := context.DeadlineExceeded
	for name, c := range map[string]struct {
		leader uint64
		errs   []error
		want   bool
	}{
		"the target has stopped":    {1, []error{nil, nil, refused}, false},
		"a firewall hides the rest": {1, []error{nil, refused, refused}, false},
		"an election":               {0, []error{nil, nil, refused}, false},
		"this server is cut off":    {0, []error{nil, silent, silent}, false},
		"DNS fails":                 {0, []error{nil, unresolved, unresolved}, false},
		"no server was contacted":   {0, nil, false},
		"two of three have stopped": {0, []error{nil, refused, refused}, true},
		"one of two has stopped":    {0, []error{nil, refused}, true},
	} {
		hint := undecidedRemedy([]*wire.StatusReply{{Leader: c.leader}}, c.errs)
		if strings.Contains(hint, "recover") != c.want {
			t.Errorf("%s: %s", name, hint)
		}
	}
	if hint := replaceRemedy(&realnet.Home{ID: 1}); strings.Contains(hint, "recover") {
		t.Errorf("a server that cannot start knows nothing of the others, but says: %s", hint)
	}
}
