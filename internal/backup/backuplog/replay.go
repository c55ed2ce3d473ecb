package backuplog

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/server/logtap"
	"parley/realnet/backup"
	"parley/realnet/progress"
	"parley/realnet/sqlite"
)

// A replay restores a full backup into a scratch store, and runs an ordinary replica on it. The entries reach that
// replica as messages from an imaginary leader, so it applies them by the rules of their own feature level and compacts
// its log as usual, which bounds its memory.

// ReplayResult describes a completed replay.
type ReplayResult struct {
	Segments int
	Digests  int // number of the server's row digests that the replay matched
	Erasures []Erasure
}

// Erasure is the deletion of a room or the erasure of an account. The index before it is the last one with that data.
type Erasure struct {
	RestorePoint
	What string // a description, worded as in the server's log
}

// ErrDiverged means that a replay produced other rows than the server had.
var ErrDiverged = errors.New("the replayed data differs from the server's")

// Replay applies the entries of a route to its full backup, in the empty directory scratch. Unless w is nil, it writes
// the result to w as a backup without attachments.
func (a *Archive) Replay(route RestorePath, base *backup.Backup, scratch string, w io.Writer) (result ReplayResult, err error) {
	mark := base.Snapshot.Mark
	if logtap.LinkOf(mark.Index, mark.Chain) != route.Base.Link {
		return result, fmt.Errorf("%s has just been replaced", route.Base.Name)
	}
	line := progress.From(a.ctx)
	end := line.Start("loading the full backup", int64(base.Head.Size), progress.Bytes)
	r, err := newReplayer(base, scratch)
	end()
	if err != nil {
		return result, err
	}
	defer func() { err = errors.Join(err, r.store.Close()) }()
	end = line.Start("replaying the log", int64(route.To.Index-route.Base.Index), progress.Items)
	err = a.fetchSegments(route, func(s *segment) error {
		line.Set(int64(r.lastApplied.Index - mark.Index))
		return errors.Join(a.ctx.Err(), r.add(s, raft.Index(route.To.Index)))
	})
	if err == nil {
		err = r.finish(route.To.Link)
	}
	end()
	if err != nil || w == nil {
		return r.result, err
	}
	defer line.Start("writing the result", 0, progress.Items)()
	spool, err := r.store.Export()
	if err != nil {
		return r.result, err
	}
	return r.result, errors.Join(base.WriteSnapshot(w, spool.Snapshot(), spool.Load, route.To.Time()), spool.Close())
}

// replayer feeds entries to a replica.
type replayer struct {
	store   *sqlite.Store
	machine *replica.Machine
	now     time.Duration // the replica's clock, which advances only to make it write its rows
	result  ReplayResult

	lastApplied  raft.Mark      // the last entry applied
	pending      []logtap.Entry // the entries after it
	pendingBytes int

	// A digest is compared when both its recorded and its computed value are known. Either can come first.
	recordedDigests, computedDigests map[uint64]row.Digest
}

const (
	// The replica and its imaginary leader have IDs that no configuration contains. Otherwise the replica could be the
	// only voter, and would elect itself.
	replayID     raft.ID = 1 << 40
	replayLeader         = replayID + 1

	flushEntries = 4096
	flushBytes   = 2 << 20
	// digestWindow is the most entries by which a digest's log index can precede the segment that records it.
	digestWindow = 1 << 16
)

func newReplayer(base *backup.Backup, dir string) (*replayer, error) {
	mark := base.Snapshot.Mark
	id := sqlite.Identity{Cluster: [16]byte{1}, Node: 1, Chain: mark.Chain}
	id.Store = sqlite.FounderStore(id.Cluster, id.Node)
	if err := sqlite.Restore(dir, id, base.Snapshot, base.Load, store.Catalogue()); err != nil {
		return nil, err
	}
	store, err := sqlite.Open(dir, id, store.Catalogue())
	if err != nil {
		return nil, err
	}
	r := &replayer{store: store, lastApplied: mark, recordedDigests: map[uint64]row.Digest{},
		computedDigests: map[uint64]row.Digest{}}
	recovered, err := store.Recover()
	if err == nil {
		voters := []raft.ID{replayID, replayLeader, replayLeader + 1}
		r.machine, err = replica.New(replica.Config{Epoch: base.Head.Epoch, KeepLog: flushBytes,
			Raft: raft.Config{ID: replayID, Voters: voters, Chain: mark.Chain}}.WithUnsetSafeguardsOff(), recovered, 0)
	}
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	return r, nil
}

// add queues the entries of a segment up to a log index, and applies the queue if it is long.
func (r *replayer) add(s *segment, upTo raft.Index) error {
	r.result.Segments++
	for _, e := range s.Entries {
		if e.Index > r.lastApplied.Index && e.Index <= upTo {
			r.pending = append(r.pending, e)
			r.pendingBytes += len(e.Data)
		}
	}
	for _, d := range s.Digests {
		r.recordedDigests[d.Index] = d.Rows
	}
	if len(r.pending) < flushEntries && r.pendingBytes < flushBytes {
		return nil
	}
	return r.flush()
}

// flush applies the queued entries. A digest is computed only when rows are written, so flush forces a write at the
// last index that has a recorded digest.
func (r *replayer) flush() error {
	entries := r.pending
	r.pending = nil
	r.pendingBytes = 0
	for n := len(entries); n > 0; n-- {
		if _, isRecorded := r.recordedDigests[uint64(entries[n-1].Index)]; isRecorded {
			if err := r.apply(entries[:n]); err != nil {
				return err
			}
			if err := r.writeRows(); err != nil {
				return err
			}
			entries = entries[n:]
			break
		}
	}
	if err := r.apply(entries); err != nil {
		return err
	}
	return r.compareDigests()
}

func (r *replayer) finish(want Link) error {
	if err := r.flush(); err != nil {
		return err
	}
	if got := logtap.LinkOf(r.lastApplied.Index, r.lastApplied.Chain); got != want {
		return fmt.Errorf("the replay ended at index %d instead of %d, or on another branch", got.Index, want.Index)
	}
	if err := r.writeRows(); err != nil {
		return err
	}
	return r.compareDigests()
}

func (r *replayer) compareDigests() error {
	first := uint64(0)
	for index, want := range r.recordedDigests {
		got, isComputed := r.computedDigests[index]
		if isComputed && got != want && (first == 0 || index < first) {
			first = index
		} else if isComputed && got == want {
			r.result.Digests++
			delete(r.recordedDigests, index)
		}
	}
	if first != 0 {
		return fmt.Errorf("%w at index %d: digest %v instead of %v",
			ErrDiverged, first, r.computedDigests[first], r.recordedDigests[first])
	}
	applied, durable, _, _ := r.machine.Progress()
	maps.DeleteFunc(r.recordedDigests, func(index uint64, _ row.Digest) bool { return index <= uint64(durable) })
	maps.DeleteFunc(r.computedDigests, func(index uint64, _ row.Digest) bool { return index+digestWindow < uint64(applied) })
	return nil
}

// apply sends committed entries to the replica.
func (r *replayer) apply(entries []logtap.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	last := &entries[len(entries)-1]
	msg := &raft.Message{Kind: raft.Append, From: replayLeader, To: replayID, Term: last.Term, Commit: last.Index,
		Index: r.lastApplied.Index, LogTerm: r.lastApplied.Term, Chain: r.lastApplied.Chain,
		Entries: make([]raft.Entry, len(entries))}
	for i := range entries {
		msg.Entries[i] = entries[i].Entry
	}
	notes, err := r.step(replica.Peer{Message: &replica.PeerMessage{From: replayLeader, To: replayID, Raft: msg}})
	if err != nil {
		return err
	}
	if applied, _, _, _ := r.machine.Progress(); applied != last.Index {
		return fmt.Errorf("entry %d does not continue the log", applied+1)
	}
	for _, n := range notes {
		if n.Kind == replica.Administered || n.Kind == replica.AccountEnded {
			r.recordErasure(&entries[n.Index-r.lastApplied.Index-1], n)
		}
	}
	r.lastApplied = raft.Mark{Index: last.Index, Term: last.Term, Chain: last.Chain}
	return nil
}

// recordErasure records an entry that has succeeded, if it deleted a room or erased an account.
func (r *replayer) recordErasure(e *logtap.Entry, n replica.Note) {
	request, _ := store.DecodeRequest(e.Data) // the replica has just decoded it
	command := request.Command
	if wrapper, is := command.(chat.ByOperator); is {
		command = wrapper.Command
	}
	switch c := command.(type) {
	case chat.DeleteRoom, chat.EraseUser:
		r.result.Erasures = append(r.result.Erasures, Erasure{pointOf(e), n.Name})
	case chat.DeleteAccount:
		if c.Erase {
			r.result.Erasures = append(r.result.Erasures, Erasure{pointOf(e), n.Name + " erased their own account"})
		}
	}
}

// writeRows advances the replica's clock until it has written the rows of all applied entries.
func (r *replayer) writeRows() error {
	for {
		applied, durable, _, ok := r.machine.Progress()
		if !ok {
			return errors.New("the replica has rejected its rows")
		} else if durable == applied {
			return nil
		}
		r.now += time.Second
		if _, err := r.step(replica.Tick{}); err != nil {
			return err
		}
	}
}

// step passes an input to the replica and performs the saves that follow. All other outputs are ignored, so a replay
// has no side effects.
func (r *replayer) step(in replica.Input) (notes []replica.Note, err error) {
	var out replica.Output
	for r.machine.Step(r.now, in, &out); out.Save != nil && out.Fatal == ""; {
		save := out.Save
		out.Save = nil
		saved, err := r.store.Save(*save)
		if err != nil {
			return nil, err
		}
		if save.Applied != 0 {
			r.computedDigests[uint64(save.Applied)] = saved.Digest
		}
		r.machine.Step(r.now, replica.Stored{Saved: saved}, &out)
	}
	if out.Fatal != "" {
		return nil, errors.New(out.Fatal)
	}
	return out.Notes, nil
}
