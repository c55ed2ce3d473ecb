package sqlite

import (
	"errors"
	"runtime"
	"time"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"

	"parley/core/row"
	"parley/core/store"
	"parley/internal/sys/disk"
	"parley/internal/testing/platter"
)

// PlatterDir is where the tests' processes see their platter.
const PlatterDir = "/platter/data"

// InitOn is Init on a platter.
func InitOn(p *platter.Platter, id Identity, genesis []row.Row, tables []*row.Table) error {
	return initialise(p.Process(PlatterDir), PlatterDir, id, genesis, tables)
}

// KeepGaps has checkpoints leave the gaps in pages as they are, so that secure_delete works alone.
func (s *Store) KeepGaps() {
	for _, c := range []*conn{s.w, s.copier} {
		w := at[gapWiper](c.wiper)
		w.methods.FxWrite = w.originalWrite
	}
}

// SkipSyncs makes the writer skip its syncs of the WAL, and optionally of the database. PRAGMA synchronous can't do
// that, because a walBuffer relies on the call to xSync.
func (s *Store) SkipSyncs(ofDatabase bool) error {
	c := s.w
	if err := c.fault(lib.Xsqlite3_file_control(c.tls, c.db, 0, lib.SQLITE_FCNTL_JOURNAL_POINTER, c.out)); err != nil {
		return err
	}
	wal := at[lib.Tsqlite3_file](*at[uintptr](c.out))
	methods := libc.Xcalloc(c.tls, 1, libc.Tsize_t(unsafe.Sizeof(lib.Tsqlite3_io_methods{})))
	*at[lib.Tsqlite3_io_methods](methods) = *at[lib.Tsqlite3_io_methods](wal.FpMethods)
	wal.FpMethods = methods
	*methodPointer[syncMethod](&at[lib.Tsqlite3_io_methods](methods).FxSync) = skipSync
	if ofDatabase {
		*methodPointer[syncMethod](&at[gapWiper](c.wiper).methods.FxSync) = skipSync
	}
	return nil
}

func skipSync(*libc.TLS, uintptr, int32) int32 { return lib.SQLITE_OK }

// Age makes s write as the released versions do: without a pointer map, and without zeros.
func (s *Store) Age() error {
	s.KeepGaps()
	s.wiped = false
	return s.w.exec("PRAGMA auto_vacuum=0; VACUUM; PRAGMA secure_delete=0")
}

// Unwipe has the next purge rewrite the database.
func (s *Store) Unwipe() { s.wiped = false }

// LastCopy tells the copies of the WAL apart that have run beside saves.
func (s *Store) LastCopy() <-chan struct{} { return s.copyOver }

// Rewrites says that a rewrite is under way.
func (s *Store) Rewrites() bool {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.changes != nil
}

// ReadingElsewhere runs fn while a connection reads that the store does not know of.
func (s *Store) ReadingElsewhere(fn func()) error {
	c, err := connect(s.disk, s.path, reading)
	if err != nil {
		return err
	}
	if err = c.exec("BEGIN; SELECT * FROM hard"); err == nil {
		fn()
	}
	return errors.Join(err, c.close())
}

// Wiped says that the next purge need not rewrite the database.
func (s *Store) Wiped() bool { return s.wiped }

// Abandon makes it long ago that a snapshot was last read.
func Abandon(p store.Spool) { p.(*spool).used.Store(new(time.Now().Add(-abandoned))) }

// WaitsForReaders says that the writer wants a quiet moment, and readers are still inside.
func (s *Store) WaitsForReaders() bool {
	s.gate.mu.Lock()
	defer s.gate.mu.Unlock()
	return s.gate.over != nil && s.gate.inside > 0
}

// Exec runs a statement on the writer's connection.
func (s *Store) Exec(sql string) error { return s.w.exec(sql) }

// SetWALLimit makes checkpoints come sooner.
func (s *Store) SetWALLimit(bytes int64) { s.walLimit = bytes }

// Reread is what a start after a failure does to its files.
func Reread(path string) error { return disk.System{}.Reread(path) }

// CopyWAL is a checkpoint that nobody has to wait for.
func (s *Store) CopyWAL() error { return s.checkpointBeside(false) }

// CopyBeside is one beside which the machine works; the next save has its error.
func (s *Store) CopyBeside() { s.finishCopy(nil) }

// Reading runs fn while somebody reads.
func (s *Store) Reading(fn func() error) error {
	return s.view(true, func(*conn, head) error { return fn() })
}

// CountWhileClosing closes the store in the middle of counting its rows, and says how both went.
func (s *Store) CountWhileClosing() (counted, closed error) {
	over := make(chan error, 1)
	counted = s.view(true, func(c *conn, h head) error {
		go func() { over <- s.Close() }()
		for s.usable() == nil {
			runtime.Gosched()
		}
		return s.countRows(c, h.digest)
	})
	return counted, <-over
}
