package world

import (
	"testing"
	"time"

	"parley/sim/plan"
)

// Leaders change several times while a snapshot is on its way. It arrives all the same: who has begun to send one goes
// on when others lead, and they make none.
func TestASnapshotOutlastsItsLeaders(t *testing.T) {
	w := underWay(t, 7, func(p *plan.Plan) {
		p.Knobs.KeepEntries, p.Knobs.SnapshotChunk = 1, 5
		p.Network = plan.Network{DelayMin: plan.Span(10 * time.Millisecond), DelayMax: plan.Span(12 * time.Millisecond)}
	})
	late := follower(w)
	w.Kill(late, 2*time.Second)
	w.Run(w.Now() + 2*time.Second)
	began, goal, made, changes, lead := w.Now(), w.Leader().Status.Applied, w.Stats.Snapshots, 0, w.Leader()
	for late.Status.Applied < goal && w.Now() < began+time.Minute && !w.Failed() {
		w.Run(w.Now() + 700*time.Millisecond)
		if now := w.Leader(); now != lead {
			lead, changes = now, changes+1
		}
		w.Pause(lead, 300*time.Millisecond)
	}
	if made = w.Stats.Snapshots - made; late.Status.Applied < goal || changes < 3 || made > 2 {
		t.Errorf("after %v and %d changes of leader n%d has applied %d of %d entries; %d snapshots were made",
			w.Now()-began, changes, late.ID, late.Status.Applied, goal, made)
	}
	if w.Recover(); w.Failed() {
		t.Error(w.Failure())
	}
}
