package platter

import (
	"io"
	"io/fs"
	"slices"
	"time"
)

// file is an open file. It implements disk.File.
type file struct {
	p                *Platter
	proc             *Process
	node             int
	seenSyncFailures int // the node's count of failed syncs when this handle last checked
	closed           bool
}

func (f *file) attempt(kind Kind) error {
	if f.closed {
		return fs.ErrClosed
	}
	return f.proc.attempt(kind)
}

func (f *file) ReadAt(b []byte, off int64) (int, error) {
	f.p.mu.Lock()
	defer f.p.mu.Unlock()
	if err := f.attempt(Reading); err != nil {
		return 0, err
	}
	seen := f.p.state.nodes[f.node].content
	if off >= int64(len(seen)) {
		return 0, io.EOF
	}
	n := copy(b, seen[off:])
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (f *file) WriteAt(b []byte, off int64) (int, error) {
	f.p.mu.Lock()
	defer f.p.mu.Unlock()
	err := f.attempt(Writing)
	if err != nil {
		if f.closed || f.proc.killed || !f.p.fail.Half {
			return 0, err
		}
		b = b[:len(b)/2]
	}
	if full := f.p.checkSpace(f.node, off+int64(len(b))); full != nil {
		return 0, full
	}
	f.p.apply(change{kind: wrote, node: f.node, off: off, data: slices.Clone(b)})
	return len(b), err
}

// Sync also fails if a sync of the same file failed through another handle, because data written through this handle
// may have been lost. Linux has behaved this way since 4.13.
func (f *file) Sync() error {
	f.p.mu.Lock()
	defer f.p.mu.Unlock()
	if f.closed {
		return fs.ErrClosed
	}
	n := f.p.state.nodes[f.node]
	err := f.proc.syncNode(f.node)
	if err == nil && f.seenSyncFailures < n.failedSyncs {
		err = n.lastSyncErr
	}
	f.seenSyncFailures = n.failedSyncs
	return err
}

func (f *file) truncate(size int64) error {
	f.p.mu.Lock()
	defer f.p.mu.Unlock()
	if err := f.attempt(Truncating); err != nil {
		return err
	}
	if err := f.p.checkSpace(f.node, size); err != nil {
		return err
	}
	f.p.apply(change{kind: truncated, node: f.node, off: size})
	return nil
}

func (f *file) size() (int64, error) {
	f.p.mu.Lock()
	defer f.p.mu.Unlock()
	if err := f.attempt(Looking); err != nil {
		return 0, err
	}
	return int64(len(f.p.state.nodes[f.node].content)), nil
}

func (f *file) Stat() (fs.FileInfo, error) {
	size, err := f.size()
	return fileInfo{size: size}, err
}

func (f *file) Close() error {
	f.p.mu.Lock()
	defer f.p.mu.Unlock()
	f.release()
	return nil
}

// release is Close for a caller that holds the platter's lock.
func (f *file) release() {
	if f.closed || f.proc.killed {
		return
	}
	f.closed = true
	f.p.openCounts[f.node]--
	if f.p.state.nodes[f.node].unlinked {
		f.p.collectGarbage()
	}
}

// fileInfo implements fs.FileInfo.
type fileInfo struct {
	name  string
	size  int64
	isDir bool
}

func (i fileInfo) Name() string       { return i.name }
func (i fileInfo) Size() int64        { return i.size }
func (i fileInfo) IsDir() bool        { return i.isDir }
func (i fileInfo) ModTime() time.Time { return time.Time{} }
func (i fileInfo) Sys() any           { return nil }

func (i fileInfo) Mode() fs.FileMode {
	if i.isDir {
		return fs.ModeDir | 0o700
	}
	return 0o600
}
