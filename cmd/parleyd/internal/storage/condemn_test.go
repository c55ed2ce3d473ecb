package storage

import (
	"fmt"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/status"
	"parley/realnet/serverdir"
)

// Who could not give back what this server's log has no more is no reason to condemn its rows.
func TestWhoIsAnHeir(t *testing.T) {
	h := &serverdir.Home{ID: 1}
	sound := status.MemberView{ID: "n2", State: "follower", Durable: 100}
	for _, c := range []struct {
		name string
		make func(v *status.View, m *status.MemberView)
		why  string // empty: it is one
	}{
		{"it has all", func(*status.View, *status.MemberView) {}, ""},
		{"it is down", func(_ *status.View, m *status.MemberView) { m.State = "down" }, "n2 does not answer"},
		{"it is condemned", func(_ *status.View, m *status.MemberView) {
			m.State = "quarantined"
			m.Quarantine = "condemned"
		}, "n2 is quarantined itself"},
		{"its log has holes", func(_ *status.View, m *status.MemberView) {
			m.State = "mending"
			m.Mending = "rot"
		}, "n2 is mending itself"},
		{"it is far behind", func(_ *status.View, m *status.MemberView) { m.Durable = 99 },
			"n2 has the first 99 entries, and this log begins after 100"},
		{"it is this one", func(_ *status.View, m *status.MemberView) { m.ID = "n1" }, "no other server is responding"},
		{"it is of another cluster", func(v *status.View, _ *status.MemberView) { v.ID = "77" },
			"no other server is responding"},
	} {
		v := &status.View{ID: fmt.Sprintf("%x", h.Cluster)}
		m := sound
		c.make(v, &m)
		v.Members = []status.MemberView{m}
		heir, err := findHeir(h, v, 100)
		findsHeir := c.why == "" && heir == "n2" && err == nil
		saysWhyNot := c.why != "" && err != nil && strings.Contains(err.Error(), c.why)
		if !findsHeir && !saysWhyNot {
			t.Errorf("%s: heir %q, %v", c.name, heir, err)
		}
	}
}
