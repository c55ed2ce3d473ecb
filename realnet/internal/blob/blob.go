// Package blob stores a server's copies of attachments in a directory. It contains no policy: core/replica decides
// which copies should exist.
//
//	DIR/XX/ID-SHA256HEX                a copy; XX is the ID modulo 256, in hex
//	DIR/XX/ID-SHA256HEX.damaged        a corrupt copy, kept until it is replaced or the file is removed
//	DIR/previews/XX/ID-SHA256HEX.KIND  a preview, which is removed with its file
//	DIR/tmp/…                          incoming data
//	DIR/mounted, DIR-disk              see mount.go
//
// A copy gets its final name only after its content is verified and synced. Readers never receive a byte that differs
// from the original file.
package blob

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"parley/core/chat"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
)

var (
	// ErrCorrupt means that a stored copy differs from the original file, or that the disk can't read it.
	ErrCorrupt = errors.New("the copy is corrupt")
	// ErrMismatch means that the data received for a file has the wrong size or hash.
	ErrMismatch = errors.New("the data doesn't match the file")
	// ErrDiscarded means that Commit was called on a temporary file that has already been discarded.
	ErrDiscarded = errors.New("the temporary file was already discarded")
)

const (
	damagedSuffix = ".damaged"
	tempName      = "tmp"
	previewsName  = "previews"
	shards        = 256
)

// Store is a directory of attachment copies. It is safe for concurrent use. Only one process may modify the directory,
// but others may read it at the same time.
type Store struct {
	// Yield, if not nil, is called after each mebibyte that is written or verified, and may block to throttle the work.
	// Set it before the first use.
	Yield func(context.Context)

	// IO measures the duration of all disk operations, and Reads that of reads alone. They are separate because a
	// frozen file system can still be read.
	IO, Reads DiskMonitor

	disk disk.Disk
	dir  string
	// tempPrefix starts the names of this Store's temporary files. Files with other names were left by an earlier
	// process.
	tempPrefix         string
	tempCounter        atomic.Uint64
	durableDirs        sync.Map // set of directories whose creation has been synced
	undeletedTempFiles sync.Map // set of paths of temporary files whose removal failed
	unsyncedDirs       sync.Map // set of directories whose sync failed after a removal
	uncleanedDirs      sync.Map // set of directories in which removeOrphans must run again
	checksums          checksumCache

	mu disk.Mutex // held while a copy is renamed or removed; also guards pendingRemovals
	// pendingRemovals contains the files whose removal has failed or is deferred by BlockRemovals.
	pendingRemovals map[chat.FileKey]struct{}
	// pendingRemovalCount is len(pendingRemovals). It can be read without mu, which is held during disk I/O.
	pendingRemovalCount atomic.Int64
	activeRetries       atomic.Int64 // number of RemoveDeferred calls in progress
}

// Open returns a Store for dir without changing anything there. The directory is created when the first copy is stored,
// and may be a symbolic link to another disk.
func Open(dir string) (*Store, error) { return OpenOn(disk.System{}, dir) }

// OpenOn is like Open, but accesses files through d.
func OpenOn(d disk.Disk, dir string) (*Store, error) {
	if info, err := d.Stat(dir); err == nil && !info.IsDir() {
		return nil, fmt.Errorf("%s is a file, not a directory", dir)
	}
	return &Store{disk: d, dir: filepath.Clean(dir), tempPrefix: rand.Text()[:8] + "-",
		pendingRemovals: map[chat.FileKey]struct{}{}}, nil
}

// Path returns the path at which a file's copy is stored. The copy need not exist.
func (s *Store) Path(key chat.FileKey) string {
	return filepath.Join(s.dir, shardName(uint64(key.ID)), key.String())
}

func shardName(id uint64) string { return fmt.Sprintf("%02x", id%shards) }

// makeDir creates a directory in the store, including missing parents, and syncs their directory entries.
func (s *Store) makeDir(dir string) error {
	if err := s.CheckMounted(); err != nil {
		return err
	}
	if _, ok := s.durableDirs.Load(dir); ok && s.exists(dir) {
		return nil
	}
	if dir != s.dir {
		if err := s.makeDir(filepath.Dir(dir)); err != nil {
			return err
		}
	} else if !s.exists(dir) { // an operator has removed the symbolic link to the other disk
		s.UnmarkSeparateDisk()
	}
	if err := s.runTimed(func() error { return s.disk.Mkdir(dir) }); err == nil {
		datadir.InheritOwner(dir)
	} else if !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := s.syncDir(filepath.Dir(dir)); err != nil {
		return err
	}
	s.durableDirs.Store(dir, true)
	return nil
}

func (s *Store) exists(path string) bool {
	_, err := s.disk.Stat(path)
	return err == nil
}

// Copy describes a stored copy that List has found.
type Copy struct {
	Key     chat.FileKey
	Size    int64
	Damaged bool // true if only a quarantined corrupt copy exists
}

// List returns all copies without reading their contents, and ignores files with unexpected names. After an error, it
// also returns the copies that it did find.
func (s *Store) List() ([]Copy, error) { return s.list(context.Background(), false) }

// Recover is like List, but also cleans up after a crash. Only the process that modifies the directory may call it, at
// startup or later. It removes other processes' temporary files and orphaned previews. It also syncs the directories
// that contain copies, because a process may have been killed between a rename and its sync.
func (s *Store) Recover(ctx context.Context) ([]Copy, error) {
	s.removeOrphans(filepath.Join(s.dir, tempName))
	for shard := uint64(0); shard < shards && ctx.Err() == nil; shard++ {
		s.removeOrphans(s.previewDir(shard))
	}
	return s.list(ctx, true)
}

func (s *Store) list(ctx context.Context, withSync bool) (all []Copy, failed error) {
	if _, err := s.disk.Lstat(s.dir); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err := s.CheckMounted(); err != nil {
		return nil, err
	}
	for shard := range uint64(shards) {
		if ctx.Err() != nil {
			return all, ctx.Err()
		}
		dir := filepath.Join(s.dir, shardName(shard))
		found, err := s.listShard(dir, shard)
		if withSync && len(found) > 0 {
			if unsynced := s.syncDir(dir); unsynced != nil {
				found = nil
				err = unsynced
			}
		}
		all = append(all, found...)
		if failed == nil && !errors.Is(err, fs.ErrNotExist) {
			failed = err
		}
	}
	return all, failed
}

func (s *Store) listShard(dir string, shard uint64) (found []Copy, err error) {
	entries, err := s.disk.Names(dir) // sorted, so a corrupt copy follows the intact one
	for _, entry := range entries {
		name, damaged := strings.CutSuffix(entry, damagedSuffix)
		key, ok := chat.ParseFileKey(name)
		if !ok || uint64(key.ID)%shards != shard || (len(found) > 0 && found[len(found)-1].Key == key) {
			continue
		}
		info, failed := s.disk.Lstat(filepath.Join(dir, entry))
		if failed == nil && info.Mode().IsRegular() {
			found = append(found, Copy{key, info.Size(), damaged})
		}
		if err == nil {
			err = ignoreMissing(failed)
		}
	}
	return found, err
}

// IsNoSpace reports whether err indicates a full disk or an exceeded disk quota.
func IsNoSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
