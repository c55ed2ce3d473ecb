package offline

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
	"parley/realnet/progress"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// Origin is a state that a log goes on from. Without Load it is that of a cluster in which nothing has happened.
type Origin struct {
	Snapshot store.Snapshot
	Load     store.Pieces
	Anew     bool   // the cluster began with it: its log has a chain of its own from there on
	Scratch  string // where a store is made for a while; empty: where temporary files are
}

// NoLog is the error of Retrace if the log does not go on from the origin.
type NoLog struct{ Why string }

func (n *NoLog) Error() string { return n.Why }

// Retrace says what a server's rows must come to: a replica applies to the origin all that rec has applied. It is made
// in a scratch directory. So whose rows are right can be told without the others, where the log is there.
func Retrace(h *serverdir.Home, rec store.Recovered, from Origin) (digest row.Digest, err error) {
	return retrace(context.Background(), h, rec, from)
}

func retrace(ctx context.Context, h *serverdir.Home, rec store.Recovered, from Origin) (digest row.Digest, err error) {
	mark := from.Snapshot.Mark
	if from.Load == nil || from.Anew {
		mark.Chain = h.Chain()
	}
	entries, err := behind(rec, mark)
	if err != nil {
		return digest, err
	}
	scratch, err := os.MkdirTemp(from.Scratch, "parley-retrace-")
	if err != nil {
		return digest, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	s, begun, err := origin(filepath.Join(scratch, "store"), h, from, mark.Chain)
	if err != nil {
		return digest, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	if len(entries) == 0 {
		return begun.Digest, nil
	}
	hard := raft.Hard{Term: entries[len(entries)-1].Term, Commit: rec.Raft.Applied}
	if _, err := s.Save(store.Save{Seq: begun.Seq + 1, Hard: &hard, Append: entries}); err != nil {
		return digest, err
	}
	begun.Seq, begun.Raft.Hard, begun.Raft.Entries = begun.Seq+1, hard, entries
	return follow(ctx, h, s, begun)
}

// behind gives the applied entries behind the one that from marks.
func behind(rec store.Recovered, from raft.Mark) ([]raft.Entry, error) {
	r := &rec.Raft
	switch {
	case from.Index < r.Compact.Index:
		return nil, &NoLog{fmt.Sprintf("its log begins after entry %d", r.Compact.Index)}
	case from.Index > r.Applied:
		return nil, &NoLog{fmt.Sprintf("it has applied %d entries, fewer than %d", r.Applied, from.Index)}
	}
	at, chain := from.Index-r.Compact.Index, r.Compact.Chain
	if at > 0 {
		chain = r.Entries[at-1].Chain
	}
	if chain != from.Chain {
		return nil, &NoLog{fmt.Sprintf("its log has a different entry %d", from.Index)}
	}
	return r.Entries[at : r.Applied-r.Compact.Index], nil
}

// origin makes a store that begins with from, and goes on with chain.
func origin(dir string, h *serverdir.Home, from Origin, chain raft.Chain) (*sqlite.Store, store.Recovered, error) {
	id, tables := h.Identity(), store.Catalogue()
	id.Chain = chain
	make := func() error { return sqlite.Init(dir, id, h.Genesis(), tables) }
	if from.Load != nil {
		make = func() error { return sqlite.Restore(dir, id, from.Snapshot, from.Load, tables) }
	}
	if err := make(); err != nil {
		return nil, store.Recovered{}, err
	}
	s, err := sqlite.Open(dir, id, tables)
	if err != nil {
		return nil, store.Recovered{}, err
	}
	rec, err := s.Recover()
	if err != nil {
		return nil, rec, errors.Join(err, s.Close())
	}
	return s, rec, nil
}

// follow has a replica that hears from nobody apply what is committed in its log, and says what its rows come to.
func follow(ctx context.Context, h *serverdir.Home, s store.Store, rec store.Recovered) (row.Digest, error) {
	// It is no member of any configuration: one that is alone would lead, and write entries of its own.
	const nobody = 1 << 40
	cfg := replica.Config{Epoch: h.Epoch, Raft: raft.Config{ID: nobody, Voters: []raft.ID{1, 2, nobody}, Chain: h.Chain()}}
	m, err := replica.New(cfg.WithUnsetSafeguardsOff(), rec, 0)
	if err != nil {
		return row.Digest{}, err
	}
	line := progress.From(ctx)
	defer line.Start("applying the log", int64(rec.Raft.Hard.Commit-rec.Raft.Applied), progress.Items)()
	var out replica.Output
	for now := time.Duration(0); m.Status().Durable < rec.Raft.Hard.Commit; now = max(now, m.Deadline()) {
		if err := ctx.Err(); err != nil {
			return row.Digest{}, err
		}
		m.Step(now, replica.Tick{}, &out)
		for out.Save != nil && out.Fatal == "" {
			saved, err := s.Save(*out.Save)
			if err != nil {
				return row.Digest{}, err
			}
			out.Reset()
			m.Step(now, replica.Stored{Saved: saved}, &out)
			line.Set(int64(m.Status().Durable - rec.Raft.Applied))
		}
		if out.Fatal != "" {
			return row.Digest{}, errors.New(out.Fatal)
		}
		out.Reset()
	}
	return m.Status().Digest, nil
}
