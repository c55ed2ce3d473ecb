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
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
)

// writebackChunk is the number of bytes written between requests for writeback. At most two chunks are dirty at a time,
// which keeps the final sync short and stops database syncs from queueing behind a whole file.
const writebackChunk = 1 << 20

// Put durably stores the data from r as the copy of a file. If the size or hash doesn't match, it returns ErrMismatch
// and leaves nothing on disk.
func (s *Store) Put(ctx context.Context, key chat.FileKey, size int64, r io.Reader) error {
	d, err := s.Receive(ctx, size, r)
	if err != nil {
		return err
	}
	defer d.Discard()
	return d.Commit(ctx, key)
}

// TempFile is a synced temporary file that has not yet become the copy of a file. Its creator must call Discard, even
// after Commit.
type TempFile struct {
	Sum [sha256.Size]byte

	store     *Store
	size      int64
	blockSums []uint64

	mu        disk.Mutex
	file      disk.File
	path      string // empty once the temporary file has been renamed or discarded
	discarded bool
}

// Receive writes the data from r to a new TempFile and syncs it. It returns ErrMismatch unless r contains exactly size
// bytes. Errors from r are returned unwrapped.
func (s *Store) Receive(ctx context.Context, size int64, r io.Reader) (*TempFile, error) {
	d, err := s.newTempFile()
	if err != nil {
		return nil, err
	}
	d.size = size
	var written int64
	d.Sum, d.blockSums, err = hashStream(ctx, size, r, s.Yield, func(b []byte) error {
		defer s.IO.Begin()()
		if _, err := d.file.WriteAt(b, written); err != nil {
			return err
		}
		if written += int64(len(b)); written%writebackChunk != 0 {
			return nil
		}
		return writeBack(d.file, written)
	})
	if err == nil {
		err = s.runTimed(d.file.Sync)
	}
	if err != nil {
		d.Discard()
		return nil, err
	}
	return d, nil
}

func (s *Store) newTempFile() (*TempFile, error) {
	dir := filepath.Join(s.dir, tempName)
	if err := s.makeDir(dir); err != nil {
		return nil, err
	}
	path := filepath.Join(dir, s.tempPrefix+strconv.FormatUint(s.tempCounter.Add(1), 10))
	defer s.IO.Begin()()
	f, err := s.disk.Open(path, os.O_RDWR|os.O_CREATE|os.O_EXCL)
	if err != nil {
		return nil, err
	}
	datadir.InheritOwner(path)
	return &TempFile{store: s, file: f, path: path}, nil
}

// ReadAt reads the temporary file's data. It is valid until Discard is called.
func (d *TempFile) ReadAt(b []byte, at int64) (int, error) { return d.file.ReadAt(b, at) }

// Commit durably renames the temporary file to become the copy of the file with the given key. It can be retried until
// Discard is called.
func (d *TempFile) Commit(ctx context.Context, key chat.FileKey) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.store
	path := d.store.Path(key)
	switch {
	case d.discarded:
		return ErrDiscarded
	case d.path == "": // an earlier call has renamed the file, but the open file still has the data
		return s.Put(ctx, key, d.size, io.NewSectionReader(d.file, 0, d.size))
	case d.Sum != key.Sum:
		return fmt.Errorf("%w: their SHA-256 is %x", ErrMismatch, d.Sum)
	}
	if err := s.makeDir(filepath.Dir(path)); err != nil {
		return err
	}
	s.mu.Lock()
	end := s.IO.Begin()
	_, isUnwanted := s.pendingRemovals[key]
	_, missing := s.disk.Lstat(path)
	isNew := isUnwanted || errors.Is(missing, fs.ErrNotExist)
	err := s.disk.Rename(d.path, path)
	if err == nil {
		d.path = ""
		s.cancelRemoval(key)
		_ = s.disk.Remove(path + damagedSuffix) // there is usually no quarantined copy
	}
	end()
	s.mu.Unlock()
	if err != nil {
		return err
	}
	s.checksums.put(key, d.blockSums)
	err = s.syncDir(filepath.Dir(path))
	// The caller won't learn that this copy exists, so it would never request its removal.
	if err != nil && isNew {
		_ = s.Remove(key) // RemoveDeferred retries after a failure
	}
	return err
}

// Discard removes the temporary file, unless it was committed.
func (d *TempFile) Discard() {
	d.mu.Lock()
	defer d.mu.Unlock()
	defer d.store.IO.Begin()()
	if d.path != "" {
		d.store.removeTempFile(d.path)
	}
	d.path = ""
	d.discarded = true
	_ = d.file.Close() // the data is either synced or no longer needed
}

// ioBuffer is the unit of reading and writing. Its size must be a multiple of blockSize and a divisor of
// writebackChunk.
type ioBuffer [4 * blockSize]byte

var ioBufferPool = sync.Pool{New: func() any { return new(ioBuffer) }}

// hashStream reads r, which must contain exactly size bytes, and returns the data's SHA-256 and block checksums. It
// passes each buffer of data to take.
func hashStream(ctx context.Context, size int64, r io.Reader, yield func(context.Context),
	take func([]byte) error) (sum [sha256.Size]byte, blocks []uint64, err error) {
	buffer := ioBufferPool.Get().(*ioBuffer)
	defer ioBufferPool.Put(buffer)
	hash := sha256.New()
	for done := int64(0); done < size; {
		if done%writebackChunk == 0 && done > 0 && yield != nil {
			yield(ctx)
		}
		if ctx.Err() != nil {
			return sum, nil, context.Cause(ctx)
		}
		b := buffer[:min(size-done, int64(len(buffer)))]
		if n, err := readFull(r, b); err == io.EOF {
			return sum, nil, fmt.Errorf("%w: they end after %d of %d", ErrMismatch, done+int64(n), size)
		} else if err != nil {
			return sum, nil, err
		}
		hash.Write(b)
		for rest := b; len(rest) > 0; rest = rest[min(len(rest), blockSize):] {
			blocks = append(blocks, maphash.Bytes(blockHashSeed, rest[:min(len(rest), blockSize)]))
		}
		if err := take(b); err != nil {
			return sum, nil, err
		}
		done += int64(len(b))
	}
	if _, err := readFull(r, buffer[:1]); err == nil {
		return sum, nil, fmt.Errorf("%w: there are more than %d", ErrMismatch, size)
	} else if !errors.Is(err, io.EOF) {
		return sum, nil, err
	}
	hash.Sum(sum[:0])
	return sum, blocks, nil
}

// readFull is like io.ReadFull, but returns io.EOF after a partial read. That distinguishes a short stream from a
// reader that itself fails with io.ErrUnexpectedEOF, such as a broken connection.
func readFull(r io.Reader, b []byte) (n int, err error) {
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
