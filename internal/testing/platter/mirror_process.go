package platter

// This file implements disk.Disk on a Mirror.

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/sys/disk"
)

// Process starts a process that sees the mirrored directory. At the path store, the process instead sees the platter's
// own in-memory directory, which is the only one that SQLite can use.
func (m *Mirror) Process(store string) disk.Disk { return mirroredDisk{m.p.Process(store), m} }

// mirroredDisk is the disk.Disk of a Mirror. It forwards paths outside the mirror to its Process.
type mirroredDisk struct {
	*Process
	m *Mirror
}

// nameOf returns a path's name relative to the mirror, and whether the path is in the mirror.
func (d mirroredDisk) nameOf(path string) (name string, ok bool) {
	name, err := filepath.Rel(d.m.dir, path)
	inStore := strings.HasPrefix(filepath.Clean(path)+"/", d.dir+"/")
	return name, err == nil && filepath.IsLocal(name) && !inStore
}

// begin calls the mirror's hook for an operation. The caller must hold the platter's lock, which is released while the
// hook runs.
func (d mirroredDisk) begin(kind Kind, name string) (err error) {
	if !d.killed {
		d.p.withoutLock(func() { err = d.m.hook(kind, name) })
	}
	if d.killed {
		err = errKilled
	}
	return d.wrap(kind, name, err)
}

func (d mirroredDisk) wrap(kind Kind, name string, err error) error {
	if err == nil {
		return nil
	}
	return &fs.PathError{Op: string(kind), Path: filepath.Join(d.m.dir, name), Err: err}
}

// beginRead is begin for a caller that does not hold the lock.
func (d mirroredDisk) beginRead(kind Kind, name string) error {
	d.p.mu.Lock()
	defer d.p.mu.Unlock()
	return d.begin(kind, name)
}

// readMetadata calls inDirectory for a path in the mirror, and inStore for any other path.
func readMetadata[T any](d mirroredDisk, path string, inDirectory, inStore func(string) (T, error)) (none T, _ error) {
	name, ok := d.nameOf(path)
	if !ok {
		return inStore(path)
	}
	if err := d.beginRead(Looking, name); err != nil {
		return none, err
	}
	return inDirectory(path)
}

func (d mirroredDisk) Size(path string) (int64, error) {
	return readMetadata(d, path, disk.System{}.Size, d.Process.Size)
}

func (d mirroredDisk) Stat(path string) (fs.FileInfo, error) {
	return readMetadata(d, path, os.Stat, d.Process.Stat)
}

func (d mirroredDisk) Lstat(path string) (fs.FileInfo, error) {
	return readMetadata(d, path, os.Lstat, d.Process.Lstat)
}

func (d mirroredDisk) Names(dir string) ([]string, error) {
	return readMetadata(d, dir, disk.System{}.Names, d.Process.Names)
}

// change performs an operation on the real directory and then on the platter. onPlatter receives the result of find
// from before the operation.
func (d mirroredDisk) change(kind Kind, name string, onDirectory func() error, onPlatter func(dir, at int)) error {
	d.p.mu.Lock()
	defer d.p.mu.Unlock()
	if err := d.begin(kind, name); err != nil {
		return err
	}
	dir, at := d.m.find(name)
	if err := onDirectory(); err != nil || dir == noNode {
		return err
	}
	d.m.dirty[dir] = filepath.Dir(name)
	onPlatter(dir, at)
	return nil
}

func (d mirroredDisk) Mkdir(path string) error {
	name, ok := d.nameOf(path)
	if !ok {
		return d.Process.Mkdir(path)
	}
	return d.change(Writing, name, func() error { return disk.System{}.Mkdir(path) },
		func(dir, _ int) { d.p.create(dir, filepath.Base(name), madeDir) })
}

func (d mirroredDisk) MkdirAll(path string) error {
	if _, ok := d.nameOf(path); !ok {
		return d.Process.MkdirAll(path)
	}
	err := d.Mkdir(path)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

func (d mirroredDisk) Remove(path string) error { return d.remove(path, os.Remove, d.Process.Remove) }
func (d mirroredDisk) RemoveAll(path string) error {
	return d.remove(path, os.RemoveAll, d.Process.RemoveAll)
}

func (d mirroredDisk) remove(path string, inDirectory, inStore func(string) error) error {
	name, ok := d.nameOf(path)
	if !ok {
		return inStore(path)
	}
	return d.change(Removing, name, func() error { return inDirectory(path) }, func(dir, at int) {
		if at != noNode {
			d.p.apply(change{kind: entriesChanged, node: dir, entries: map[string]int{filepath.Base(name): noNode}})
			d.p.collectGarbage()
		}
	})
}

// Rename is atomic within a directory. A file that moves to another directory immediately and permanently loses its old
// name, so a power loss can leave it with no name.
func (d mirroredDisk) Rename(from, to string) error {
	oldName, _ := d.nameOf(from)
	newName, ok := d.nameOf(to)
	if !ok {
		return d.Process.Rename(from, to)
	}
	var oldDir, at int
	rename := func() error {
		oldDir, at = d.m.find(oldName)
		return os.Rename(from, to)
	}
	return d.change(Renaming, newName, rename, func(dir, replaced int) {
		if n := d.p.state.nodes[at]; d.m.incomplete[at] || !bytes.Equal(n.content, n.durable) {
			d.m.report(&fs.PathError{Op: "file", Path: newName, Err: ErrRenamedEarly})
		}
		sets := map[string]int{filepath.Base(oldName): noNode}
		if oldDir != dir {
			d.m.forget(oldDir, filepath.Base(oldName))
			clear(sets)
		}
		sets[filepath.Base(newName)] = at
		d.p.apply(change{kind: entriesChanged, node: dir, entries: sets})
		d.m.dirty[at] = newName
		if replaced != noNode {
			d.p.collectGarbage()
		}
	})
}

func (d mirroredDisk) Sync(path string) error {
	name, ok := d.nameOf(path)
	if !ok {
		return d.Process.Sync(path)
	}
	d.p.mu.Lock()
	defer d.p.mu.Unlock()
	if d.killed {
		return errKilled
	}
	_, at := d.m.find(name)
	if at == noNode {
		return notFoundError("sync", path)
	}
	return d.syncMirrored(at, name)
}

func (d mirroredDisk) syncMirrored(at int, name string) error {
	kind := Syncing
	done := synced
	if d.p.state.nodes[at].isDir() {
		kind = SyncingDir
		done = dirSynced
	}
	err := d.begin(kind, name)
	switch {
	case err == nil:
		d.p.apply(change{kind: done, node: at})
		delete(d.m.failedAt, at)
	case !d.killed:
		if kind == Syncing {
			d.p.apply(change{kind: syncFailed, node: at})
		}
		d.m.failedAt[at] = d.p.state.clock
	}
	return err
}

func (d mirroredDisk) Open(path string, flag int) (disk.File, error) {
	name, ok := d.nameOf(path)
	if !ok {
		return d.Process.Open(path, flag)
	}
	f := &mirroredFile{d: d, name: name}
	open := func() (err error) {
		f.real, err = disk.System{}.Open(path, flag)
		return err
	}
	var err error
	if flag == os.O_RDONLY {
		if err = d.beginRead(Opening, name); err == nil {
			err = open()
		}
	} else {
		err = d.change(Writing, name, open, func(dir, at int) {
			if at == noNode {
				at = d.p.create(dir, filepath.Base(name), madeFile)
			} else if flag&os.O_TRUNC != 0 {
				d.p.apply(change{kind: truncated, node: at})
				d.m.dirty[at] = name
			}
			d.p.openCounts[at]++
			f.onPlatter = &file{p: d.p, proc: d.Process, node: at}
		})
	}
	if err != nil {
		return nil, err
	}
	return f, nil
}

// mirroredFile is an open file of a Mirror.
type mirroredFile struct {
	d         mirroredDisk
	name      string
	real      disk.File
	onPlatter *file // nil if the file is open read-only
}

func (f *mirroredFile) ReadAt(b []byte, off int64) (int, error) {
	if err := f.d.beginRead(Reading, f.name); err != nil {
		return 0, err
	}
	return f.real.ReadAt(b, off)
}

func (f *mirroredFile) Stat() (fs.FileInfo, error) { return f.real.Stat() }

func (f *mirroredFile) WriteAt(b []byte, off int64) (n int, err error) {
	if f.onPlatter == nil {
		return f.real.WriteAt(b, off) // fails, because the file is read-only
	}
	d := f.d
	at := f.onPlatter.node
	d.p.mu.Lock()
	defer d.p.mu.Unlock()
	if err = d.begin(Writing, f.name); err == nil {
		err = d.wrap(Writing, f.name, d.p.checkSpace(at, off+int64(len(b))))
	}
	if err != nil {
		d.m.incomplete[at] = true
		return 0, err
	}
	if n, err = f.real.WriteAt(b, off); n > 0 {
		d.p.apply(change{kind: wrote, node: at, off: off, data: slices.Clone(b[:n])})
		d.m.dirty[at] = f.name
	}
	return n, err
}

func (f *mirroredFile) Sync() error {
	if f.onPlatter == nil {
		return f.d.Sync(filepath.Join(f.d.m.dir, f.name))
	}
	f.d.p.mu.Lock()
	defer f.d.p.mu.Unlock()
	if f.onPlatter.closed {
		return fs.ErrClosed
	}
	return f.d.syncMirrored(f.onPlatter.node, f.name)
}

func (f *mirroredFile) Close() error {
	if f.onPlatter != nil {
		_ = f.onPlatter.Close() // can't fail
	}
	return f.real.Close()
}
