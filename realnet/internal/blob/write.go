package blob

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"parley/core/chat"
	"parley/internal/disk"
	"parley/realnet/internal/datadir"
)

// step is how many bytes are written before the disk is told to take them. At most two steps are not on the disk, so
// the last sync is short, and no sync of the database waits behind a whole file.
const step = 1 << 20

// Put makes what r gives the copy of a file, durably. It fails with ErrWrong if that is not the file, and then leaves
// nothing behind.
func (s *Store) Put(ctx context.Context, key chat.FileKey, size int64, r io.Reader) error {
	d, err := s.Receive(ctx, size, r)
	if err != nil {
		return err
	}
	defer d.Discard()
	return d.Keep(key)
}

// Draft is bytes that are synced, and are no file's copy yet. Its maker calls Discard, also after Keep.
type Draft struct {
	Sum [sha256.Size]byte

	store  *Store
	blocks []uint64

	mu   disk.Mutex
	file disk.File
	path string // empty: it was kept or discarded
}

// Receive writes and syncs what r gives. It fails with ErrWrong unless r ends after size bytes. An error of r is
// returned as it is.
func (s *Store) Receive(ctx context.Context, size int64, r io.Reader) (*Draft, error) {
	d, err := s.newDraft()
	if err != nil {
		return nil, err
	}
	var written int64
	d.Sum, d.blocks, err = digest(ctx, size, r, s.Yield, func(b []byte) error {
		defer s.IO.Begin()()
		if _, err := d.file.WriteAt(b, written); err != nil {
			return err
		}
		if written += int64(len(b)); written%step != 0 {
			return nil
		}
		return writeBack(d.file, written)
	})
	if err == nil {
		err = s.timed(d.file.Sync)
	}
	if err != nil {
		d.Discard()
		return nil, err
	}
	return d, nil
}

func (s *Store) newDraft() (*Draft, error) {
	dir := filepath.Join(s.dir, tempName)
	if err := s.makeDir(dir); err != nil {
		return nil, err
	}
	path := filepath.Join(dir, s.prefix+strconv.FormatUint(s.drafts.Add(1), 10))
	defer s.IO.Begin()()
	f, err := s.disk.Open(path, os.O_RDWR|os.O_CREATE|os.O_EXCL)
	if err != nil {
		return nil, err
	}
	datadir.InheritOwner(path)
	return &Draft{store: s, file: f, path: path}, nil
}

// ReadAt reads the draft until it is discarded.
func (d *Draft) ReadAt(b []byte, at int64) (int, error) { return d.file.ReadAt(b, at) }

// Keep makes the draft the copy of a file, durably.
func (d *Draft) Keep(key chat.FileKey) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.store
	path := d.store.Path(key)
	switch {
	case d.path == "":
		return ErrDiscarded
	case d.Sum != key.Sum:
		return fmt.Errorf("%w: their SHA-256 is %x", ErrWrong, d.Sum)
	}
	if err := s.makeDir(filepath.Dir(path)); err != nil {
		return err
	}
	s.mu.Lock()
	end := s.IO.Begin()
	_, isUnwanted := s.heldBack[key]
	_, missing := s.disk.Lstat(path)
	isNew := isUnwanted || errors.Is(missing, fs.ErrNotExist)
	err := s.disk.Rename(d.path, path)
	if err == nil {
		d.path = ""
		s.unhold(key)
		_ = s.disk.Remove(path + damagedSuffix) // mostly there is none
	}
	end()
	s.mu.Unlock()
	if err != nil {
		return err
	}
	s.sums.put(key, d.blocks)
	err = s.syncDir(filepath.Dir(path))
	if err != nil && isNew { // the caller does not know of this copy, so it would never ask for its removal
		_ = s.Remove(key) // else RemoveHeldBack does it
	}
	return err
}

// Discard removes the draft, unless it was kept.
func (d *Draft) Discard() {
	d.mu.Lock()
	defer d.mu.Unlock()
	defer d.store.IO.Begin()()
	if d.path != "" {
		d.store.removeDraft(d.path)
	}
	d.path = ""
	_ = d.file.Close() // it is synced, or not wanted
}

// piece is what is read and written at once. Invariant: blockSize divides it, and it divides step.
type piece [4 * blockSize]byte

var pieces = sync.Pool{New: func() any { return new(piece) }}

// digest reads all of r, which must have size bytes, and gives their hash and the checksums of their
// blocks. take sees each piece.
func digest(ctx context.Context, size int64, r io.Reader, yield func(context.Context),
	take func([]byte) error) (sum [sha256.Size]byte, blocks []uint64, err error) {
	buffer := pieces.Get().(*piece)
	defer pieces.Put(buffer)
	hash := sha256.New()
	for done := int64(0); done < size; {
		if done%step == 0 && done > 0 && yield != nil {
			yield(ctx)
		}
		if ctx.Err() != nil {
			return sum, nil, context.Cause(ctx)
		}
		b := buffer[:min(size-done, int64(len(buffer)))]
		if n, err := fill(r, b); err == io.EOF {
			return sum, nil, fmt.Errorf("%w: they end after %d of %d", ErrWrong, done+int64(n), size)
		} else if err != nil {
			return sum, nil, err
		}
		hash.Write(b)
		for rest := b; len(rest) > 0; rest = rest[min(len(rest), blockSize):] {
			blocks = append(blocks, maphash.Bytes(seed, rest[:min(len(rest), blockSize)]))
		}
		if err := take(b); err != nil {
			return sum, nil, err
		}
		done += int64(len(b))
	}
	if _, err := fill(r, buffer[:1]); err == nil {
		return sum, nil, fmt.Errorf("%w: there are more than %d", ErrWrong, size)
	} else if !errors.Is(err, io.EOF) {
		return sum, nil, err
	}
	hash.Sum(sum[:0])
	return sum, blocks, nil
}

// fill is io.ReadFull, but keeps a reader that ends apart from one that fails with io.ErrUnexpectedEOF, as a cut
// connection does.
func fill(r io.Reader, b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var more int
		more, err = r.Read(b[n:])
		n += more
	}
	if n == len(b) && err == io.EOF {
		return n, nil
	}
	return n, err
}
