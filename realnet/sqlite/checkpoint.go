package sqlite

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"parley/core/row"
	"parley/core/store"
)

const (
	walLimit    = 8 << 20   // above this the WAL is checkpointed
	walHigh     = 2         // times that, readers are held up to let it be cut
	walSteps    = 4         // of what the WAL may still take, this part is written before it is looked at again
	shortestWAL = 128 << 10 // the limit on a disk with little room

	syncPause = 2 * time.Millisecond // between two syncs of steadily

	usualPage = 4096 // bytes: SQLite's own choice, which nobody changes
	perEntry  = 64   // bytes of an entry or effect besides its data, roughly
)

// openCopier opens the connection that copies the WAL beside saves.
func (s *Store) openCopier() (err error) {
	s.copier, err = connect(s.disk, s.path, writing)
	return err
}

// checkpointIfDue has the WAL copied into the database if it has become large: most of it beside the next saves, and
// what they add at the end, beside the machine's work. A Save waits for the latter only, and has the error of both.
func (s *Store) checkpointIfDue(v store.Save) {
	if s.copying != nil {
		select {
		case err := <-s.copying:
			s.finishCopy(err)
		default:
		}
		return
	}
	if s.urgent && s.roomToCopy() {
		s.finishCopy(nil)
		return
	}
	// What a save writes is a guess, pages for rows: on a disk that fills up it is not good enough.
	limit := s.walMost()
	if s.unseen -= int64(sizeOf(v)); s.unseen > 0 && limit == s.walLimit {
		return
	}
	used, err := s.walUsed()
	if err != nil {
		s.finishCopy(err)
		return
	}
	s.unseen = (limit - used) / walSteps
	if used < limit || !s.roomToCopy() {
		return
	}
	if limit < s.walLimit { // no save may make it longer meanwhile
		s.finishCopy(nil)
		return
	}
	s.startCopy()
}

// startCopy begins to copy the WAL beside saves. It must hold a transaction that is not copied yet: see copyWAL.
func (s *Store) startCopy() {
	copied, over := make(chan error, 1), make(chan struct{})
	s.copying, s.copyOver = copied, over
	go func() {
		defer close(over)
		copied <- steadily(s.pages.Sync, func() error {
			_, err := s.copyWAL(s.copier, "PASSIVE")
			return err
		})
	}()
}

// steadily does work that writes much to a file, and syncs the file again and again meanwhile. SQLite syncs only at the end, and one
// long sync holds up all others on that disk.
func steadily(sync, work func() error) error {
	if runtime.GOOS != "linux" { // elsewhere a sync of ours could take an error that SQLite must see
		return work()
	}
	done := make(chan error, 1)
	go func() { done <- work() }()
	for {
		select {
		case err := <-done:
			return errors.Join(err, sync())
		case <-time.After(syncPause):
			if err := sync(); err != nil {
				return errors.Join(err, <-done)
			}
		}
	}
}

// roomToCopy says whether the disk takes what is in the WAL: else a checkpoint would fail, and end the life.
func (s *Store) roomToCopy() bool {
	size, err := s.walSize()
	return err != nil || s.room.Load().with(size) > 0 // such an error is the checkpoint's, too
}

// walMost is how long the WAL may become.
func (s *Store) walMost() int64 {
	room := s.room.Load()
	return min(s.walLimit, max(min(room.left, room.others)/4, shortestWAL))
}

// finishCopy copies what was written meanwhile. Err is how it went until now.
func (s *Store) finishCopy(err error) {
	size, sizeErr := s.walSize()
	s.urgent = size > s.walMost()*walHigh
	s.copying, s.checkpoint = nil, make(chan error, 1)
	go func(cut bool) {
		if err = errors.Join(err, sizeErr); err == nil {
			err = s.checkpointBeside(cut)
		}
		s.checkpoint <- err
	}(s.urgent)
}

// room is what was known of the disk when the WAL had a certain length: how many bytes would be left if it
// were copied, which at worst takes as many again. Snapshots leave some to others. So does the WAL: should
// somebody fill the disk, a start must copy it into what the ballast held.
type room struct{ left, wal, others int64 }

// unknownRoom counts until somebody says how much there is.
var unknownRoom = room{left: math.MaxInt64 / 2, others: math.MaxInt64 / 4}

// with is what would be left now that the WAL has another length.
func (r *room) with(wal int64) int64 { return r.left - 2*(wal-r.wal) }

// Room tells the store how many bytes are free on its disk, and how many of them no snapshot may take. It says
// how many are left once the WAL is copied. On a disk that fills up the WAL is kept short.
func (s *Store) Room(free, others int64) (left int64) {
	wal, err := s.walSize()
	if err != nil {
		return free
	}
	s.room.Store(&room{free - wal, wal, others})
	s.stage.spent.Store(0)
	return free - wal
}

// settle waits for the end of a checkpoint, if it has come to that, or if the WAL has become too long meanwhile.
func (s *Store) settle() error {
	if s.copying != nil {
		if used, err := s.walUsed(); err != nil || used > s.walMost()*walHigh {
			s.finishCopy(errors.Join(err, <-s.copying))
		}
	}
	if s.checkpoint == nil {
		return nil
	}
	err := <-s.checkpoint
	s.checkpoint = nil
	if err != nil {
		return s.poison(fmt.Errorf("checkpoint: %w", err))
	}
	return nil
}

// checkpointBeside copies the WAL into the database. Then SQLite writes over it, unless somebody still reads there. If it
// is far too long it is cut, for which nobody may read: TRUNCATE beside a reader would wait for it, and have done nothing.
func (s *Store) checkpointBeside(cut bool) error {
	if cut {
		var busy bool
		var err error
		quiet := s.gate.quiet(true, func() { busy, err = s.copyWAL(s.w, "TRUNCATE") })
		if err != nil {
			return err
		}
		if quiet && !busy {
			return s.disk.Sync(s.path + walSuffix)
		}
	}
	_, err := s.copyWAL(s.w, "PASSIVE")
	return err
}

// checkpoint copies the WAL into the database, whole or as far as readers let it, or nothing of it: NOOP. It says how many
// frames the WAL has, and by busy that a reader, perhaps in another process, kept it from finishing.
func (c *conn) checkpoint(mode string) (frames int64, busy bool, err error) {
	if mode != "NOOP" {
		if err := c.limitWiper(); err != nil {
			return 0, false, err
		}
	}
	p, err := c.prepare("PRAGMA wal_checkpoint(" + mode + ")")
	if err != nil {
		return 0, false, err
	}
	frames = -1
	err = p.ints().each(func(p *stmt) error {
		first, _ := p.column(0, row.Int)
		second, _ := p.column(1, row.Int)
		busy, frames = first.Int != 0, second.Int
		return nil
	})
	switch {
	case err != nil || frames >= 0:
	case busy: // a save was changing the index of the WAL at that moment: nothing is copied
		frames = 0
	default:
		err = fmt.Errorf("wal_checkpoint(%s): there is no WAL", mode)
	}
	return frames, busy, err
}

// walUsed is how many bytes of the WAL count: behind them may be what it had before it was begun anew.
func (s *Store) walUsed() (int64, error) {
	frames, _, err := s.w.checkpoint("NOOP")
	return walHeaderSize + frames*(frameHeaderSize+usualPage), err
}

// uncopied says whether the WAL has frames that are not in the database.
func (c *conn) uncopied() (bool, error) {
	counts, err := c.one("PRAGMA wal_checkpoint(NOOP)") // busy, frames, and those that are copied
	return err == nil && counts[1] != counts[2], err
}

// empty empties the WAL, and makes sure that it stays empty: else a power cut while it is begun anew
// could leave a torn head before old frames, which looks like damage.
func (s *Store) empty() error {
	if err := s.w.empty(); err != nil {
		return err
	}
	return s.disk.Sync(s.path + walSuffix)
}

// empty demands that the WAL is copied whole and cut to nothing.
func (c *conn) empty() error {
	_, busy, err := c.checkpoint("TRUNCATE")
	if err == nil && busy {
		err = errors.New("the WAL cannot be emptied: another process reads this database")
	}
	return err
}

// walSize is the length of the WAL; there may be none.
func (s *Store) walSize() (int64, error) {
	size, err := s.disk.Size(s.path + walSuffix)
	if missing(err) {
		return 0, nil
	}
	return size, err
}

// WALSize is the length of the WAL in a store's directory, which a start copies; 0: there is none.
func WALSize(dir string) int64 {
	info, err := os.Stat(filepath.Join(dir, databaseName+walSuffix))
	if err != nil {
		return 0
	}
	return info.Size()
}

// sizeOf is roughly what v writes.
func sizeOf(v store.Save) int {
	n := usualPage // the head's
	for i := range v.Append {
		n += perEntry + len(v.Append[i].Data)
	}
	for _, e := range v.Effects {
		n += perEntry
		for _, value := range e.Row.Values {
			n += len(value.Str)
		}
	}
	if v.Install != nil {
		n += int(v.Install.Size)
	}
	return n
}
