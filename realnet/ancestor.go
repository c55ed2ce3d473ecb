package realnet

import (
	"encoding/hex"

	"parley/realnet/wire"
)

// Ancestor is a cluster that another one was restored from, directly or not.
type Ancestor struct {
	Cluster string `json:"cluster"`
	Epoch   uint64 `json:"epoch"`
	Index   uint64 `json:"index"` // the two have the same history up to this entry
}

// origin is the id of the first ancestor, or the cluster's own. Clients name a cluster by it, so the name outlasts a restore.
func (b *Birth) origin() []byte {
	if len(b.Ancestors) == 0 {
		return b.Cluster[:]
	}
	id, _ := hex.DecodeString(b.Ancestors[0].Cluster) // backup.Read has checked it
	return id
}

// tellAncestors puts them into a hello.
func (b *Birth) tellAncestors(h *wire.ServerHello) {
	for _, a := range b.Ancestors {
		h.Origin = b.origin()
		h.Ancestors = append(h.Ancestors, &wire.Ancestor{Epoch: a.Epoch, Index: a.Index})
	}
}
