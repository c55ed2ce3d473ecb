package status

import (
	"slices"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// A member behind NAT is also asked where it listens.
func TestLocalAddresses(t *testing.T) {
	two := []serverdir.Member{{ID: 1, Address: "a.test:1"}, {ID: 2, Address: "b.test:1"}}
	for listen, want := range map[string][]string{
		"a.test:1": nil, ":2": {"127.0.0.1:2"}, "[::]:1": {"127.0.0.1:1"}, "inside.test:2": {"inside.test:2"},
	} {
		h := serverdir.Home{Birth: serverdir.Birth{Members: two}, ID: 1, Listen: listen}
		if got := LocalAddresses(&h); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", listen, got, want)
		}
		h.Members = two[:1]
		if LocalAddresses(&h) != nil {
			t.Errorf("%s: a server that is alone would look well though nobody reaches it", listen)
		}
	}
}

// members shows whom a learner replaces, also if it was never heard or is down.
func TestMembersShowsReplacement(t *testing.T) {
	for _, m := range []MemberView{
		{State: "joining"}, {State: "down", NeverHeard: true}, {State: "down", HeardMs: 1000},
	} {
		m.Role = "learner"
		m.InsteadOf = "n3"
		if got := new(View).stateSuffix(&m); !strings.Contains(got, "replaces n3") ||
			(m.State == "down" && !strings.Contains(got, cli.Either(m.NeverHeard, "never connected", "last seen"))) {
			t.Errorf("%+v: %q", m, got)
		}
	}
}

// A member that does not answer, though it has a link to another, is told from one that is down.
func TestStatusNamesOneWayLink(t *testing.T) {
	for _, linked := range []bool{true, false} {
		v := new(View)
		v.recordLink(&MemberView{ID: "n2", Address: "b.test:1", State: "down"}, &MemberView{ID: "n1"},
			&wire.MemberStatus{Linked: linked, LinkError: "refused"})
		if got := strings.Join(v.Wrong, ""); strings.Contains(
			got, "n1 cannot reach n2 at b.test:1",
		) != linked {
			t.Errorf("linked %t: %q", linked, got)
		}
	}
}
