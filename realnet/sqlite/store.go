package sqlite

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"parley/core/row"
	"parley/core/store"
	"parley/internal/server/longtask"
	"parley/internal/sys/disk"
)

// Store is an open directory. It implements store.Store.
type Store struct {
	disk   disk.Disk
	dir    string
	path   string // of the database
	tables []*row.Table
	lock   io.Closer
	id     Identity
	boot   uint64
	tasks  *longtask.Board // may be nil

	purging disk.Mutex // held by Purge; taken before writing

	// The writer, and what it knows: they belong to whoever holds writing, which is a Save or a step of a purge, and
	// between two of those to the end of a checkpoint.
	writing    disk.Mutex
	w          *conn
	kept       walHead   // the WAL's head, as it is kept on the disk
	pages      disk.File // the database, to be read and synced beside SQLite
	head       head
	found      store.Recovered // until Recover hands it over
	recovered  bool
	marker     *marker
	walLimit   int64 // above this the WAL is checkpointed
	room       atomic.Pointer[room]
	unseen     int64         // so many bytes may be written before the WAL is looked at
	urgent     bool          // the WAL is far too long: every Save looks for a moment to cut it
	copier     *conn         // copies the WAL into the database, beside saves
	copying    chan error    // not nil: it is at work, and says here how it went
	copyOver   chan struct{} // closed when the last copy has said so
	checkpoint chan error    // not nil: a checkpoint ends, and says here how it went
	wiped      bool          // the database has a pointer map, and no old bytes in what is free
	changes    *changes      // not nil: a rewrite is under way

	installing *longtask.Task // the writer's, during a Save that installs a snapshot

	stage     stage
	saves     atomic.Uint64          // in this life
	scrubbing scrubbing              // of the caller of Scrub
	rotten    atomic.Pointer[string] // why the rows are of no use, until they were set aside

	gate    gate
	readers chan *conn // those that are free

	broken atomic.Pointer[error] // why nothing works any more
}

var _ store.Store = (*Store)(nil)

// Identity is what this store is for ever.
func (s *Store) Identity() Identity { return s.id }

// poison notes the first error, after which nothing works, and returns err.
func (s *Store) poison(err error) error {
	err = endingInUse(err)
	if s.broken.CompareAndSwap(nil, &err) && !errors.Is(err, errClosed) {
		s.suspect(err)
	}
	return err
}

func (s *Store) usable() error {
	if err := s.broken.Load(); err != nil {
		return fmt.Errorf("store %s has failed: %w", s.dir, *err)
	}
	return nil
}

func (s *Store) ready() error {
	if !s.recovered {
		return fmt.Errorf("store %s: Recover comes first", s.dir)
	}
	return s.usable()
}

// Recover implements store.Store. What it returns is on the disk: Open has emptied the WAL. And it is
// what was written: Open has read all of it.
func (s *Store) Recover() (store.Recovered, error) {
	if err := s.usable(); err != nil {
		return store.Recovered{}, err
	}
	if s.recovered {
		return store.Recovered{}, fmt.Errorf("store %s: Recover comes once", s.dir)
	}
	found := s.found
	s.found, s.recovered = store.Recovered{}, true
	return found, nil
}

var errClosed = errors.New("it is closed")

// Close implements store.Store. It leaves the data as a crash would, and says if anything went wrong since the store
// was opened.
func (s *Store) Close() error {
	s.writing.Lock()
	err := s.usable()
	if s.copying != nil { // its end is all there is to wait for
		s.checkpoint, s.copying = s.copying, nil
	}
	if settled := s.settle(); err == nil {
		err = settled
	}
	s.poison(errClosed)
	s.writing.Unlock()
	s.purging.Lock() // a purge ends at its next step
	defer s.purging.Unlock()
	for range readers { // waits for those at work; later ones find no connection, and the reason
		err = errors.Join(err, closeReader(<-s.readers))
	}
	for range readers {
		s.readers <- nil
	}
	return errors.Join(err, s.release())
}

func closeReader(c *conn) error {
	if c == nil {
		return nil
	}
	return c.close()
}

// leaveDatabase closes it: the connection first, whose locks may go with any other file that is closed.
func (s *Store) leaveDatabase() (err error) {
	for _, c := range []*conn{s.copier, s.w} {
		if c != nil {
			err = errors.Join(err, c.close())
		}
	}
	if s.pages != nil {
		err = errors.Join(err, s.pages.Close())
	}
	s.w, s.copier, s.pages = nil, nil, nil
	return err
}

// release lets go of the database and the directory.
func (s *Store) release() error {
	return errors.Join(s.leaveDatabase(), s.leaveMarker(), s.leaveStage(), s.lock.Close())
}

func (s *Store) leaveMarker() (err error) {
	if s.marker != nil {
		err = s.marker.f.Close()
	}
	s.marker = nil
	return err
}
