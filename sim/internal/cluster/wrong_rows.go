package cluster

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// A replica may write a different row than the log specifies, because a bit flipped in memory or two builds disagree.
// Its store doesn't notice, because the checksums are valid. The fault adds a message to a conversation that doesn't
// exist, so no client sees it and the other checkers need no exemptions.

// InjectWrongRow writes a row that no log entry produced.
func (cl *Cluster) InjectWrongRow(f plan.Fault) {
	s := cl.ServerOf(f)
	if ok := cl.Atlas.allowsAstray(s); !ok || s.Disk.Unsynced != nil || s.Disk.RowDamage() != "" {
		cl.MarkIf(!ok, coverage.DamageForbidden, s.Name)
		return
	}
	nowhere := chat.Message{Index: 1<<40 + f.ID, Conversation: 1 << 40, Seq: f.ID, Body: "astray"}
	r := chat.MessageRow(nowhere)
	s.Disk.Put(r, nil)
	cl.AddWrongRow(r)
	cl.Say(tape.Node(s.ID), "a row goes astray")
	cl.Mark(coverage.RowSilentlyCorrupt, s.Name)
}

// digestTracker records the row digests that replicas sent and received. A snapshot can change a replica's rows after
// it sent a digest, and its peers rely on that digest until they receive a newer one.
type digestTracker struct {
	sent []sentDigest
	// Index of the newest digest, by receiver and then by sender.
	heard [plan.MaxMachines + 1][plan.MaxMachines + 1]raft.Index
}

// sentDigest records whether a replica held an injected row when it sent its digest for an index.
type sentDigest struct {
	by    raft.ID
	index raft.Index
	row   row.Row
	holds bool
}

// watchDigests records the digests that a server received and sent in its last step.
func (cl *Cluster) watchDigests(s *Server, in replica.Input) {
	if p, ok := in.(replica.Peer); ok && p.Message.Digests != nil {
		for _, v := range p.Message.Digests.Of {
			heard := &cl.digests.heard[s.ID][v.Voter]
			*heard = max(*heard, p.Message.Digests.Index)
		}
	}
	for i := range s.Out.Sends {
		d := s.Out.Sends[i].Digests
		if d != nil && slices.ContainsFunc(s.Disk.Scars, func(c disk.Scar) bool { return c.Row.Table != nil }) {
			cl.damagedDigest = true
		}
		if d == nil || !slices.ContainsFunc(d.Of, func(v replica.VoterDigest) bool { return v.Voter == s.ID }) {
			continue
		}
		for _, r := range cl.astray {
			cl.digests.sent = append(cl.digests.sent, sentDigest{s.ID, d.Index, r, s.Disk.Holds(r)})
		}
	}
}

// lastHeardDiffered reports whether the newest digest that s received from o shows that they differ in row r.
func (cl *Cluster) lastHeardDiffered(s, o *Server, r row.Row) bool {
	return slices.ContainsFunc(cl.digests.sent, func(d sentDigest) bool {
		return d.by == o.ID && d.index == cl.digests.heard[s.ID][o.ID] && d.holds != s.Disk.Holds(r) &&
			slices.Equal(d.row.Values, r.Values)
	})
}

// Astray reports whether a replica disagrees with the majority about an injected row. Only replicas that computed
// their own rows count, because snapshots may have spread a wrong row to most replicas, which the few correct ones then
// repair.
func (a atlas) Astray(s *Server) bool {
	return slices.ContainsFunc(a.cluster.astray, func(r row.Row) bool {
		same, other := a.voices(a.cluster.Voting(a.cluster.Servers), r)
		if !s.Disk.Holds(r) {
			same, other = other, same
		}
		return same <= other
	})
}

// AddWrongRow records a row that is on a disk although no log entry produced it.
func (cl *Cluster) AddWrongRow(r row.Row) { cl.astray = append(cl.astray, r) }

// Astray returns the injected rows that no log entry produced.
func (cl *Cluster) Astray() []row.Row { return cl.astray }
