package sqlite

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/server/longtask"
	"parley/internal/sys/disk"
)

// The stage is a directory for snapshots: those that this store makes, to be given out piece by piece,
// and one that comes from another, to be installed. Nothing in it is ever needed: what is damaged, old or
// of an earlier life is deleted, and asked for again. So nothing is synced here, and what fails here is
// a store.BadStage, which harms nothing else. Only a Save brings a snapshot into the database.

const (
	StageName = "stage" // in the store's directory; while no server runs it may be removed
	outPrefix = "out-"  // followed by a number
	inPrefix  = "in-"   // followed by the index and the SHA-256 of the snapshot
)

// stage is the store's.
type stage struct {
	dir  string
	made atomic.Uint64 // spools in this life

	outMu disk.Mutex
	out   map[string]*spool // those that are open, by the name of their file

	spent atomic.Int64 // bytes written since somebody said how much room there is

	mu    disk.Mutex // of what follows: one goroutine stages, another installs
	snap  store.Snapshot
	path  string
	f     disk.File // nil: nothing is staged
	next  uint64    // so much is there without a gap
	whole bool      // all of it, and it was read

	receiving *longtask.Task // until all of it is there
}

func badStage(err error) error {
	if err == nil || errors.As(err, new(*store.BadStage)) {
		return err
	}
	return &store.BadStage{Err: err}
}

// ErrNoRoomForSnapshot means that writing a snapshot would leave too little disk space.
var ErrNoRoomForSnapshot = errors.New("not enough disk space for a snapshot")

// spend takes room for n bytes of a snapshot, if more are left for it and for others: were the disk full, the
// next Save would end this life.
func (s *Store) spend(n, more int64) error {
	r := s.room.Load()
	if left := r.left - s.stage.spent.Add(n); left < r.others+more {
		return badStage(fmt.Errorf("%w: %d bytes would be left, but %d are needed", ErrNoRoomForSnapshot, left, r.others+more))
	}
	return nil
}

// tidy removes what an earlier life left, but for what a snapshot began with that may be continued.
func (s *Store) tidy() error {
	names, err := s.disk.Names(s.stage.dir)
	if missing(err) {
		return nil
	}
	for _, name := range names {
		if index, ok := incomingIndex(name); !ok || index < s.head.applied {
			err = errors.Join(err, s.disk.Remove(filepath.Join(s.stage.dir, name)))
		}
	}
	return err
}

// spool is a snapshot that this store made.
type spool struct {
	store *Store
	path  string
	f     disk.File
	snap  store.Snapshot

	index atomic.Uint64             // of the snapshot, for a purge; 0: not known yet
	used  atomic.Pointer[time.Time] // when it was last written or read
}

// pace is for long work beside saves: it rests as long as it worked, piece by piece, so that it never has more
// than half a processor while others wait for one. Nobody saves: no rest.
type pace struct {
	store *Store
	seen  uint64
	since time.Time
}

// longestRest is for a process that was not given the processor: that was no work.
const longestRest = 20 * time.Millisecond

func (s *Store) pace() pace { return pace{store: s, seen: s.saves.Load(), since: time.Now()} }

// rest says whether to go on: who closes the store does not wait for long work.
func (p *pace) rest() error {
	if now := p.store.saves.Load(); now != p.seen {
		time.Sleep(min(time.Since(p.since), longestRest))
		p.seen = now
	}
	p.since = time.Now()
	return p.store.usable()
}

// newSpool makes an empty one.
func (s *Store) newSpool() (*spool, error) {
	if err := s.disk.MkdirAll(s.stage.dir); err != nil {
		return nil, badStage(err)
	}
	g := &s.stage
	g.outMu.Lock()
	defer g.outMu.Unlock()
	name := fmt.Sprint(outPrefix, g.made.Add(1))
	path := filepath.Join(g.dir, name)
	f, err := s.disk.Open(path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return nil, badStage(err)
	}
	p := &spool{store: s, path: path, f: f}
	p.touch()
	g.out[name] = p
	return p, nil
}

func (p *spool) touch() { p.used.Store(new(time.Now())) }

// put writes the next piece.
func (p *spool) put(piece []byte) error {
	p.touch()
	_, err := p.f.WriteAt(piece, int64(p.snap.Size))
	p.snap.Size += uint64(len(piece))
	return badStage(err)
}

func (p *spool) Snapshot() store.Snapshot { return p.snap }

func (p *spool) Load(offset uint64, n int) ([]byte, error) {
	p.touch()
	return load(p.f, offset, make([]byte, n))
}

func (p *spool) Close() error {
	p.store.stage.outMu.Lock()
	defer p.store.stage.outMu.Unlock()
	return badStage(p.discard())
}

// discard removes the file, unless a purge has done so. The caller holds outMu.
func (p *spool) discard() error {
	out, name := p.store.stage.out, filepath.Base(p.path)
	if out[name] == nil {
		return nil
	}
	delete(out, name)
	return errors.Join(p.f.Close(), p.store.disk.Remove(p.path))
}

func load(f disk.File, offset uint64, b []byte) ([]byte, error) {
	if got, err := f.ReadAt(b, int64(offset)); got < len(b) {
		if err == io.EOF {
			err = fmt.Errorf("it ends at %d", offset+uint64(got))
		}
		return nil, badStage(err)
	}
	return b, nil
}

// Export implements store.Store. It checks the rows against the digest: a missing or stale row is
// an error, not a snapshot.
func (s *Store) Export() (store.Spool, error) {
	if err := s.ready(); err != nil {
		return nil, err
	}
	p, err := s.newSpool()
	if err != nil {
		return nil, fmt.Errorf("export: %w", err)
	}
	err = s.view(true, func(c *conn, h head) error {
		if h.digest == condemned {
			return badStage(errors.New("the rows are condemned"))
		}
		mark, err := c.mark(&h, h.applied)
		if err != nil {
			return err
		}
		p.index.Store(uint64(h.applied))
		if err = p.write(c, mark, s.exportPages); errors.Is(err, errUnsound) {
			err = p.write(c, mark, s.exportRows)
		}
		if err == nil && p.snap.Digest != h.digest {
			return damaged("the database has digest %v, but %v was recorded", p.snap.Digest, h.digest)
		}
		return err
	})
	if err != nil {
		_ = p.Close() // what counts is why there is no snapshot
		return nil, fmt.Errorf("export: %w", err)
	}
	return p, nil
}

// write fills the spool from its beginning with the rows that export reads from c.
func (p *spool) write(c *conn, mark raft.Mark, export func(*conn, *store.SnapshotWriter) error) (err error) {
	p.snap = store.Snapshot{}
	pace := p.store.pace()
	w := store.NewSnapshotWriter(mark, func(piece []byte) error {
		if err := pace.rest(); err != nil {
			return err
		}
		if err := p.store.spend(int64(len(piece)), 0); err != nil {
			return err
		}
		return p.put(piece)
	})
	if err := export(c, w); err != nil {
		return err
	}
	p.snap, err = w.Finish()
	return err
}

// Stage implements store.Store.
func (s *Store) Stage(snap store.Snapshot, offset uint64, piece []byte) (next uint64, err error) {
	if err := s.ready(); err != nil {
		return 0, err
	}
	g := &s.stage
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.f == nil || g.snap != snap {
		err = s.begin(snap)
	}
	if end := offset + uint64(len(piece)); err == nil && offset <= g.next && g.next < end && end <= snap.Size {
		if err = s.spend(int64(end-g.next), s.toInstall(&snap, end)); err == nil {
			_, err = g.f.WriteAt(piece[g.next-offset:], int64(g.next))
		}
		g.receiving.Add(int64(end - g.next))
		g.next = end // or all is forgotten
	}
	if err == nil && g.next == snap.Size && !g.whole {
		g.receiving.End()
		task := s.tasks.Start("verifying the snapshot", 0, int64(snap.Size))
		defer task.End()
		err = store.ScanSnapshot(snap, g.pieces(task), s.tables, nil, func(row.Row) error { return nil })
		g.whole = err == nil
	}
	if err != nil {
		return 0, badStage(errors.Join(err, s.unstage()))
	}
	return g.next, nil
}

// pieces reads what is staged into one reused buffer, and counts it as the progress of task.
func (g *stage) pieces(task *longtask.Task) store.Pieces {
	var buf []byte
	return func(offset uint64, n int) ([]byte, error) {
		task.Add(int64(n))
		buf = slices.Grow(buf[:0], n)
		return load(g.f, offset, buf[:n])
	}
}

// toInstall is the room that it takes to stage snap from an offset on, and to install it: as much again in the WAL, and
// in the database what that has to grow, or in the WAL the zeros for what it shrinks. Damaged rows are set aside before.
func (s *Store) toInstall(snap *store.Snapshot, from uint64) int64 {
	has, _ := s.disk.Size(s.path) // not known: nothing
	size := int64(snap.Size)
	need := size - int64(from) + size + max(0, size-has)
	if has > size && !s.dwarfs(has, snap) {
		need += has - size
	}
	if s.rotten.Load() != nil && !s.hasAside() {
		aside, _ := s.asideSize()
		need += aside + aside/8
	}
	return need
}

// begin opens the file for snap, which an earlier life may have begun, in place of any other. It is good
// up to the first piece that is not as it was written: after a power cut anything may be behind.
func (s *Store) begin(snap store.Snapshot) error {
	g := &s.stage
	if err := s.unstage(); err != nil {
		return err
	}
	if err := s.disk.MkdirAll(g.dir); err != nil {
		return err
	}
	own := fmt.Sprintf("%s%d-%x", inPrefix, snap.Mark.Index, snap.Whole)
	names, err := s.disk.Names(g.dir)
	for _, name := range names {
		if strings.HasPrefix(name, inPrefix) && name != own {
			err = errors.Join(err, s.disk.Remove(filepath.Join(g.dir, name)))
		}
	}
	if err != nil {
		return err
	}
	path := filepath.Join(g.dir, own)
	f, err := s.disk.Open(path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return err
	}
	g.snap, g.path, g.f = snap, path, f
	from := g.pieces(nil)
	for g.next < snap.Size {
		size := min(snap.Size-g.next, store.SnapshotPiece)
		piece, err := from(g.next, int(size))
		if err != nil || store.CheckPiece(g.next/store.SnapshotPiece, piece) != nil {
			break // it comes again
		}
		g.next += size
	}
	g.receiving = s.tasks.Start("receiving a snapshot", int64(g.next), int64(snap.Size))
	return nil
}

// unstage removes what is staged. The caller holds the lock.
func (s *Store) unstage() error {
	g := &s.stage
	g.receiving.End()
	f, path := g.f, g.path
	g.snap, g.path, g.f, g.next, g.whole = store.Snapshot{}, "", nil, 0, false
	if f == nil {
		return nil
	}
	return errors.Join(f.Close(), s.disk.Remove(path))
}

// staged runs do with the snapshot that a Save installs, and forgets it once that has succeeded.
func (s *Store) staged(snap *store.Snapshot, do func(store.Pieces) error) error {
	g := &s.stage
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.whole || g.snap != *snap {
		return fmt.Errorf("the snapshot at %d is not staged", snap.Mark.Index)
	}
	return do(g.pieces(s.installing))
}

// outdated removes a staged snapshot that is behind what was applied, unless the stage is at work:
// then a later Save does it. It may also be the one just installed.
func (s *Store) outdated(installed bool) {
	g := &s.stage
	if !g.mu.TryLock() {
		return
	}
	defer g.mu.Unlock()
	if g.f != nil && (installed || g.snap.Mark.Index < s.head.applied) {
		_ = s.unstage() // or the next start does
	}
}

// abandoned is how long nobody has read a snapshot that a purge takes away from its reader.
const abandoned = 2 * time.Minute

// purgeStage removes the snapshots below through, and files that belong to none. One that is still being sent, to a server
// or as a backup, is an error: it could never arrive if each purge took it away.
func (s *Store) purgeStage(through raft.Index) error {
	g := &s.stage
	g.mu.Lock()
	defer g.mu.Unlock()
	g.outMu.Lock()
	defer g.outMu.Unlock()
	names, err := s.disk.Names(g.dir)
	if missing(err) {
		return nil
	}
	for _, name := range names {
		path, p := filepath.Join(g.dir, name), g.out[name]
		index, incoming := incomingIndex(name)
		switch {
		case incoming && index >= through, p != nil && p.index.Load() >= uint64(through):
		case p != nil && time.Since(*p.used.Load()) < abandoned:
			err = errors.Join(err, fmt.Errorf("a snapshot from before entry %d is still being sent, to a server or as a backup", through))
		case p != nil:
			err = errors.Join(err, p.discard())
		case path == g.path:
			err = errors.Join(err, s.unstage())
		default:
			err = errors.Join(err, s.disk.RemoveAll(path))
		}
	}
	return errors.Join(err, s.disk.Sync(g.dir))
}

// incomingIndex returns the index of the snapshot in a file of that name, if it comes from another store.
func incomingIndex(name string) (index raft.Index, ok bool) {
	_, err := fmt.Sscanf(name, inPrefix+"%d-", &index)
	return index, err == nil
}

// leaveStage closes what is staged; the file stays, to be continued.
func (s *Store) leaveStage() error {
	g := &s.stage
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.f == nil {
		return nil
	}
	g.receiving.End()
	f := g.f
	g.f = nil
	return f.Close()
}
