package realnet

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"path/filepath"
	"sync"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
	"parley/realnet/serverdir"
)

// witness remembers what was seen of each peer's store, so that one that was restored from a copy, made anew,
// or runs twice finds out: see core/replica/witness.go. Lives are written down before anything that
// is said in them counts; what is promised in them, within keepEvery.
type witness struct {
	disk disk.Disk
	path string

	writing disk.Mutex // the file; taken first, and held as long as the disk takes
	written map[raft.ID]replica.Seen

	mu   sync.Mutex // once for each frame of a peer: never held while the disk works
	seen map[raft.ID]replica.Seen
}

// seenFile is the form of replica.Seen in the file, which has one for each peer, by name.
type seenFile struct {
	Boot  uint64     `json:"boot"`
	Life  string     `json:"life"`
	Term  raft.Term  `json:"term,omitempty"`
	Voted raft.Term  `json:"voted,omitempty"`
	In    raft.Term  `json:"in,omitempty"`
	Acked raft.Index `json:"acked,omitempty"`
	Level uint8      `json:"level,omitempty"`
}

const keepEvery = 10 * time.Second

func openWitness(d disk.Disk, dir string) (*witness, error) {
	w := &witness{disk: d, path: filepath.Join(dir, datadir.WitnessName), seen: map[raft.ID]replica.Seen{}}
	files := map[string]seenFile{}
	text, err := disk.ReadFile(d, w.path, bounded.Record)
	if errors.Is(err, fs.ErrNotExist) {
		return w, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &files)
	}
	for name, f := range files {
		id, bad := serverdir.ParseNode(name)
		life, worse := hex.DecodeString(f.Life)
		err = errors.Join(err, bad, worse)
		s := replica.Seen{Boot: f.Boot, Term: f.Term, Voted: f.Voted, In: f.In, Acked: f.Acked, Level: f.Level}
		copy(s.Life[:], life)
		w.seen[id] = s
	}
	if err != nil {
		return nil, fmt.Errorf("read the recorded state of the other servers: %s: %w", datadir.WitnessName, err)
	}
	w.written = maps.Clone(w.seen)
	return w, nil
}

// of is what to tell a peer.
func (w *witness) of(peer raft.ID) replica.Seen {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.seen[peer]
}

// admits says whether a peer may be listened to in this life.
func (w *witness) admits(peer raft.ID, boot uint64, life []byte) error {
	if len(life) != len(replica.Life{}) {
		return fmt.Errorf("%v sent an incarnation id of %d bytes, want %d", peer, len(life), len(replica.Life{}))
	}
	last := w.of(peer)
	if last.Admits(boot, replica.Life(life)) {
		return nil
	}
	return fmt.Errorf("%v has lost data: it had been started %d times, but now reports %d. Its data directory was recreated, restored from a copy, or is running twice. It is ignored, because it may have lost votes or log entries",
		peer, last.Boot, boot)
}

// meet is for a peer that knows what was seen of it and has not forgotten any: its life is the newest now.
func (w *witness) meet(peer raft.ID, boot uint64, life []byte) error {
	if err := w.admits(peer, boot, life); err != nil {
		return err
	}
	if boot <= w.of(peer).Boot { // don't wait for a slow disk when there is nothing to write
		return nil
	}
	w.writing.Lock()
	defer w.writing.Unlock()
	seen := w.copy()
	s := seen[peer]
	if boot <= s.Boot { // known, or another was faster, which hear says
		return nil
	}
	s.Boot, s.Life = boot, replica.Life(life)
	seen[peer] = s
	if err := w.write(seen); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	s = w.seen[peer] // it may have promised more meanwhile
	s.Boot, s.Life = boot, replica.Life(life)
	w.seen[peer] = s
	return nil
}

func (w *witness) copy() map[raft.ID]replica.Seen {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.seen)
}

// knows takes note of the feature level that a peer knows.
func (w *witness) knows(peer raft.ID, level uint8) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.seen[peer]
	s.Level = level
	w.seen[peer] = s
}

// hear takes note of what a peer promises. It says no if another life has taken the place of this one.
func (w *witness) hear(peer raft.ID, life []byte, messages []*replica.PeerMessage) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.seen[peer]
	if string(s.Life[:]) != string(life) {
		return false
	}
	for _, m := range messages {
		if m.Raft != nil {
			s.Hear(m.Raft)
		}
	}
	w.seen[peer] = s
	return true
}

// watch writes down what is new, now and then and when ctx ends.
func (w *witness) watch(ctx context.Context, log *slog.Logger) {
	again := time.NewTicker(keepEvery)
	defer again.Stop()
	for ctx.Err() == nil {
		select {
		case <-again.C:
		case <-ctx.Done():
		}
		if err := w.keep(); err != nil {
			log.Warn("cannot save seen.json, which detects rollbacks of other servers", "err", err)
		}
	}
}

func (w *witness) keep() error {
	w.writing.Lock()
	defer w.writing.Unlock()
	if seen := w.copy(); !maps.Equal(seen, w.written) {
		return w.write(seen)
	}
	return nil
}

func (w *witness) write(seen map[raft.ID]replica.Seen) error {
	files := map[string]seenFile{}
	for id, s := range seen {
		files[serverdir.NodeName(id)] = seenFile{s.Boot, hex.EncodeToString(s.Life[:]), s.Term, s.Voted, s.In, s.Acked, s.Level}
	}
	text, err := json.Marshal(files)
	if err != nil {
		return err
	}
	if err := datadir.ReplaceFileOn(w.disk, w.path, append(text, '\n')); err != nil {
		return err
	}
	w.written = seen
	return nil
}
