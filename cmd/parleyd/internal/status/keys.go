package status

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"parley/core/raft"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// findKeys records each server's key, the clients that connect without TLS, and TLS errors between servers.
func (v *View) findKeys(replies map[uint64]*wire.StatusReply) {
	for i := range v.Members {
		m := &v.Members[i]
		id, _ := serverdir.ParseNode(m.ID)
		r := replies[uint64(id)]
		m.ClearClients = r.GetClearClients()
		for _, other := range r.GetMembers() {
			if key := other.GetKey(); other.GetId() == r.GetId() && len(key) == len(trust.Key{}) {
				m.Key = trust.Key(key).String()
			}
			if why := other.GetTlsError(); why != "" {
				v.TLSErrors = append(v.TLSErrors,
					fmt.Sprintf("%s rejects connections with %s: %s", m.ID, serverdir.NodeName(raft.ID(other.GetId())), why))
			}
		}
	}
	v.Wrong = append(v.Wrong, v.TLSErrors...)
}

func (v *View) printKeys(w io.Writer) {
	var keys, exposed []string
	for _, m := range v.Members {
		if m.Key != "" {
			keys = append(keys, m.ID+" "+m.Key)
		}
		for _, origin := range m.ClearClients {
			exposed = append(exposed, "clients at "+origin)
		}
	}
	if len(keys) > 0 && !v.isBrief() {
		fmt.Fprintf(w, "Keys: %s\n", strings.Join(keys, "   "))
	}
	slices.Sort(exposed)
	if len(exposed) > 0 {
		fmt.Fprintf(w, "Not using TLS: %s\n", strings.Join(slices.Compact(exposed), ", "))
	}
}
