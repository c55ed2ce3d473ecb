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
	"parley/internal/disk"
	"parley/realnet/internal/datadir"
)

var (
	// ErrDamaged says that a copy on the disk differs from its file, or that the disk cannot read it.
	ErrDamaged = errors.New("the copy is damaged")
	// ErrWrong says that the bytes that were offered for a file have another size or hash.
	ErrWrong = errors.New("the bytes are not those of the file")
	// ErrDiscarded says that a draft cannot be kept any more.
	ErrDiscarded = errors.New("the draft was kept or discarded before")
)

const (
	damagedSuffix = ".damaged"
	tempName      = "tmp"
	previewsName  = "previews"
	shards        = 256
)

// Store is a directory of copies. Any goroutine may use it. One process may change the directory, while others read it.
type Store struct {
	// Yield is called after each mebibyte that is written or checked, and may wait. Set it before the first use; nil:
	// nothing waits.
	Yield func(context.Context)

	// IO times all disk operations, and Reads only those that read. A frozen file system can still be read.
	IO, Reads Monitor

	disk     disk.Disk
	dir      string
	prefix   string // of this Store's drafts; others are left from an earlier process
	drafts   atomic.Uint64
	made     sync.Map // directories that are known to be durable
	stuck    sync.Map // the paths of drafts whose removal has failed
	unsynced sync.Map // directories whose sync after a removal has failed
	sums     sumCache

	mu       disk.Mutex                // held while the name of a copy changes, and for what follows
	heldBack map[chat.FileKey]struct{} // removals that wait for the end of all holds, or have failed
	held     atomic.Int64              // how many those are. It is read without mu, which is held while the disk works
	retrying atomic.Int64              // running calls of RemoveHeldBack
}

// Open makes a Store of dir, and changes nothing there. The directory is made with the first copy, and may be a link to
// another disk.
func Open(dir string) (*Store, error) { return OpenOn(disk.System{}, dir) }

// OpenOn is Open on a server's disk.
func OpenOn(d disk.Disk, dir string) (*Store, error) {
	if info, err := d.Stat(dir); err == nil && !info.IsDir() {
		return nil, fmt.Errorf("%s is a file, not a directory", dir)
	}
	return &Store{disk: d, dir: filepath.Clean(dir), prefix: rand.Text()[:8] + "-",
		heldBack: map[chat.FileKey]struct{}{}}, nil
}

// Path is where the copy of a file is, if there is one.
func (s *Store) Path(key chat.FileKey) string {
	return filepath.Join(s.dir, shardName(uint64(key.ID)), key.String())
}

func shardName(id uint64) string { return fmt.Sprintf("%02x", id%shards) }

// makeDir makes a directory of the store and its parents, durably.
func (s *Store) makeDir(dir string) error {
	if err := s.Mounted(); err != nil {
		return err
	}
	if _, ok := s.made.Load(dir); ok && s.exists(dir) {
		return nil
	}
	if dir != s.dir {
		if err := s.makeDir(filepath.Dir(dir)); err != nil {
			return err
		}
	} else if !s.exists(dir) { // an operator has removed the link
		s.Unmark()
	}
	if err := s.timed(func() error { return s.disk.Mkdir(dir) }); err == nil {
		datadir.InheritOwner(dir)
	} else if !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := s.syncDir(filepath.Dir(dir)); err != nil {
		return err
	}
	s.made.Store(dir, true)
	return nil
}

func (s *Store) exists(path string) bool {
	_, err := s.disk.Stat(path)
	return err == nil
}

// Copy is what List finds of one file.
type Copy struct {
	Key     chat.FileKey
	Size    int64
	Damaged bool // it was set aside, and there is no good one
}

// List finds all copies, without reading them. It skips what has another name. After an error it gives
// those that it could find.
func (s *Store) List() ([]Copy, error) { return s.list(context.Background(), false) }

// Recover is List for the process that changes the directory, at its start or later. It removes the drafts of other
// processes, and previews without a copy. It also makes the names durable that it finds: a process may have been killed
// between a rename and its sync.
func (s *Store) Recover(ctx context.Context) ([]Copy, error) {
	drafts, _ := s.disk.Names(filepath.Join(s.dir, tempName)) // else the next call finds them
	for _, name := range drafts {
		if !strings.HasPrefix(name, s.prefix) {
			s.removeDraft(filepath.Join(s.dir, tempName, name))
		}
	}
	s.removeAllStrayPreviews(ctx)
	return s.list(ctx, true)
}

func (s *Store) list(ctx context.Context, withSync bool) (all []Copy, failed error) {
	if _, err := s.disk.Lstat(s.dir); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err := s.Mounted(); err != nil {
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
	entries, err := s.disk.Names(dir) // sorted, so a damaged copy follows the good one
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

// NoSpace reports whether err says that the disk is full, or the user's quota on it.
func NoSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
