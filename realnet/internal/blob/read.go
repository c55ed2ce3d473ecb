package blob

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"parley/core/chat"
	"parley/internal/sys/disk"
)

// A file's SHA-256 can't verify a partial read, and a disk can corrupt a copy at any time. Whenever a whole file is
// hashed, a checksum of each block is therefore computed too. These checksums are cached in memory, and every block
// that is read later is verified against them.
const blockSize = 64 << 10

var blockHashSeed = maphash.MakeSeed()

// Reader reads a stored copy and returns ErrCorrupt for any part that differs from the original file. ReadAt may be
// called concurrently.
type Reader struct {
	*io.SectionReader
	file namedFile
}

// Open opens the copy of a file. It first hashes the whole copy, unless the block checksums are cached from a recent
// write or read. It returns fs.ErrNotExist if the copy is missing and ErrCorrupt if it is corrupt.
func (s *Store) Open(key chat.FileKey, size int64) (*Reader, error) {
	f, err := s.openFile(s.Path(key))
	if err != nil {
		return nil, wrapCorruption(err)
	}
	blocks, err := s.checksums.get(key, func() ([]uint64, error) {
		return s.hashCopy(context.Background(), f, key, size, nil)
	})
	if err == nil {
		err = checkSize(f, size)
	}
	if err == nil && int64(len(blocks)) != (size+blockSize-1)/blockSize {
		err = fmt.Errorf("%s: %w: its size is not %d bytes", f.Name(), ErrCorrupt, size)
	}
	if err != nil {
		_ = f.Close()
		return nil, err
	}
	return &Reader{io.NewSectionReader(
		&verifyingReader{store: s, file: f, size: size, blockSums: blocks, bufferOffset: -1}, 0, size), f}, nil
}

// OpenUnlessStalled is like Open, but returns ErrStalled if m detects a disk stall. m may be nil.
func (s *Store) OpenUnlessStalled(m *DiskMonitor, key chat.FileKey, size int64) (*Reader, error) {
	return Await(m, func() (*Reader, error) { return s.Open(key, size) }, func(r *Reader) { _ = r.Close() })
}

func (s *Store) openFile(path string) (namedFile, error) {
	defer s.BeginRead()()
	f, err := s.disk.Open(path, os.O_RDONLY)
	return namedFile{f, path}, err
}

// namedFile is an open copy, with its path for error messages.
type namedFile struct {
	disk.File
	path string
}

func (f namedFile) Name() string { return f.path }

// Close closes the copy.
func (r *Reader) Close() error { return r.file.Close() }

func checkSize(f namedFile, size int64) error {
	info, err := f.Stat()
	if err == nil && info.Size() != size {
		return fmt.Errorf("%s: %w: it has %d bytes, not %d", f.Name(), ErrCorrupt, info.Size(), size)
	}
	return wrapCorruption(err)
}

// wrapCorruption wraps err in ErrCorrupt if it is an error with which a disk or file system reports data loss.
func wrapCorruption(err error) error {
	if errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EBADMSG) {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return err
}

// verifyingReader is an io.ReaderAt that reads whole blocks and verifies their checksums.
type verifyingReader struct {
	store     *Store
	file      namedFile
	size      int64
	blockSums []uint64

	mu           disk.Mutex
	buffer       []byte // holds one block, for reads of partial blocks
	bufferOffset int64  // file offset of the block in buffer, or -1
}

// ReadAt implements io.ReaderAt. The requested range must lie within the file.
func (c *verifyingReader) ReadAt(b []byte, at int64) (n int, err error) {
	for n < len(b) {
		rest := b[n:]
		from := at + int64(n)
		whole := len(rest)
		if from+int64(whole) < c.size {
			whole -= whole % blockSize
		}
		if from%blockSize == 0 && whole > 0 {
			err = c.readBlocks(rest[:whole], from)
		} else {
			whole, err = c.readPart(rest, from)
		}
		if err != nil {
			clear(rest)
			return n, err
		}
		n += whole
	}
	return n, nil
}

func (c *verifyingReader) readPart(b []byte, at int64) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.buffer == nil {
		c.buffer = make([]byte, min(blockSize, c.size))
	}
	begin := at - at%blockSize
	block := c.buffer[:min(blockSize, c.size-begin)]
	if c.bufferOffset != begin {
		c.bufferOffset = -1
		if err := c.readBlocks(block, begin); err != nil {
			return 0, err
		}
		c.bufferOffset = begin
	}
	return copy(b, block[at-begin:]), nil
}

func (c *verifyingReader) readBlocks(b []byte, at int64) error {
	defer c.store.BeginRead()()
	if _, err := c.file.ReadAt(b, at); err == io.EOF {
		return fmt.Errorf("%s: %w: it was truncated", c.file.Name(), ErrCorrupt)
	} else if err != nil {
		return wrapCorruption(err)
	}
	for ; len(b) > 0; b, at = b[min(len(b), blockSize):], at+blockSize {
		if maphash.Bytes(blockHashSeed, b[:min(len(b), blockSize)]) != c.blockSums[at/blockSize] {
			return fmt.Errorf("%s: %w: the block at byte %d has changed", c.file.Name(), ErrCorrupt, at)
		}
	}
	return nil
}

// hashCopy verifies a copy's size and SHA-256, and returns its block checksums.
func (s *Store) hashCopy(ctx context.Context, f namedFile, key chat.FileKey, size int64,
	yield func(context.Context)) ([]uint64, error) {
	if err := checkSize(f, size); err != nil {
		return nil, err
	}
	r := timedReader{s, io.NewSectionReader(f, 0, size+1)} // one extra byte, because hashStream must read until EOF
	sum, blocks, err := hashStream(ctx, size, r, yield, func([]byte) error { return nil })
	if errors.Is(err, ErrMismatch) || (err == nil && sum != key.Sum) {
		return nil, fmt.Errorf("%s: %w: its SHA-256 is not the one in its name", f.Name(), ErrCorrupt)
	}
	return blocks, wrapCorruption(err)
}

// Verify rehashes a copy without changing anything. It returns fs.ErrNotExist if the copy is missing and ErrCorrupt if
// it is corrupt.
func (s *Store) Verify(ctx context.Context, key chat.FileKey, size int64) error {
	return s.verify(ctx, s.Path(key), key, size)
}

func (s *Store) verify(ctx context.Context, path string, key chat.FileKey, size int64) error {
	f, err := s.openFile(path)
	if err != nil {
		return wrapCorruption(err)
	}
	defer f.Close()
	dropCache(f.File)
	_, err = s.hashCopy(ctx, f, key, size, s.Yield)
	return err
}

// Check is like Verify, but also quarantines a corrupt copy by renaming it and syncing the directory. If only a
// quarantined copy exists, Check hashes that one and restores it if it is intact, because the disk failure may have
// been temporary. Checking a copy implies that it is still needed, so any pending removal is cancelled.
func (s *Store) Check(ctx context.Context, key chat.FileKey, size int64) error {
	path := s.Path(key)
	s.mu.Lock()
	s.cancelRemoval(key)
	s.mu.Unlock()
	before, _ := s.disk.Stat(path)
	err := s.Verify(ctx, key, size)
	if errors.Is(err, fs.ErrNotExist) {
		defer s.removeStrayPreviews(key)
		return s.restoreQuarantined(ctx, key, size)
	}
	if err == nil {
		s.removeQuarantined(path)
	}
	if !errors.Is(err, ErrCorrupt) {
		return err
	}
	s.mu.Lock()
	now, _ := s.disk.Stat(path)
	replaced := now != nil && !os.SameFile(before, now)
	if !replaced {
		// If the rename fails, readers still reject the corrupt copy.
		_ = s.runTimed(func() error { return s.disk.Rename(path, path+damagedSuffix) })
		s.checksums.forget(key)
	}
	s.mu.Unlock()
	if replaced {
		return s.Check(ctx, key, size)
	}
	_ = s.syncDir(filepath.Dir(path)) // as above, a failure is harmless
	return err
}

// removeQuarantined removes a corrupt copy that Commit has failed to remove, as long as the good one is still at path.
func (s *Store) removeQuarantined(path string) {
	if !s.exists(path + damagedSuffix) {
		return
	}
	s.mu.Lock()
	removed := s.exists(path) && s.runTimed(func() error { return s.disk.Remove(path + damagedSuffix) }) == nil
	s.mu.Unlock()
	if removed {
		_ = s.syncRemovals(filepath.Dir(path)) // RemoveDeferred retries
	}
}

func (s *Store) restoreQuarantined(ctx context.Context, key chat.FileKey, size int64) error {
	path := s.Path(key)
	if err := s.verify(ctx, path+damagedSuffix, key, size); err != nil {
		return err
	}
	if err := s.disk.Rename(path+damagedSuffix, path); err != nil {
		return err
	}
	return s.syncDir(filepath.Dir(path))
}

// checksumCache is an LRU cache of the block checksums of files.
type checksumCache struct {
	mu      sync.Mutex
	byKey   map[chat.FileKey]*list.Element
	order   list.List // *checksumEntry values, most recently used first
	bytes   int
	hashing map[chat.FileKey]chan struct{} // files being hashed; the channel is closed on completion
}

type checksumEntry struct {
	key    chat.FileKey
	blocks []uint64
}

// checksumCacheBytes is the capacity of a checksumCache. It covers 30 GiB of large files, or 15,000 small files.
const checksumCacheBytes = 4 << 20

func (e *checksumEntry) bytes() int { return 256 + 8*cap(e.blocks) }

// get returns a file's block checksums, calling hash on a cache miss. Concurrent calls for the same file wait for each
// other, so only one of them hashes at a time.
func (c *checksumCache) get(key chat.FileKey, hash func() ([]uint64, error)) ([]uint64, error) {
	c.mu.Lock()
	for c.hashing[key] != nil {
		done := c.hashing[key]
		c.mu.Unlock()
		<-done
		c.mu.Lock()
	}
	if e := c.byKey[key]; e != nil {
		defer c.mu.Unlock()
		c.order.MoveToFront(e)
		return e.Value.(*checksumEntry).blocks, nil
	}
	if c.hashing == nil {
		c.hashing = map[chat.FileKey]chan struct{}{}
	}
	done := make(chan struct{})
	c.hashing[key] = done
	c.mu.Unlock()

	blocks, err := hash()
	if err == nil {
		c.put(key, blocks)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.hashing, key)
	close(done)
	return blocks, err
}

func (c *checksumCache) put(key chat.FileKey, blocks []uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byKey == nil {
		c.byKey = map[chat.FileKey]*list.Element{}
	}
	c.remove(c.byKey[key])
	entry := &checksumEntry{key, blocks}
	c.byKey[key] = c.order.PushFront(entry)
	for c.bytes += entry.bytes(); c.bytes > checksumCacheBytes && c.order.Len() > 1; {
		c.remove(c.order.Back())
	}
}

func (c *checksumCache) forget(key chat.FileKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(c.byKey[key])
}

func (c *checksumCache) remove(e *list.Element) {
	if e != nil {
		entry := c.order.Remove(e).(*checksumEntry)
		delete(c.byKey, entry.key)
		c.bytes -= entry.bytes()
	}
}
