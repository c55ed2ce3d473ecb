package platter

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"parley/internal/sys/disk"
)

// Process is the view that one run of a program has of a platter. After Kill, all operations on the process and its
// files fail without any effect, except Close.
type Process struct {
	p      *Platter
	dir    string
	vfs    vfs
	killed bool
}

var _ disk.Disk = (*Process)(nil)

var errKilled = errors.New("the process was killed")

// Process starts a process that sees the platter's directory at the absolute path dir. Each process has its own VFS, so
// any path works, including a different one than before or one that a killed process or another platter uses.
func (p *Platter) Process(dir string) *Process {
	p.mu.Lock()
	defer p.mu.Unlock()
	proc := &Process{p: p, dir: filepath.Clean(dir)}
	proc.vfs = registerVFS(proc)
	p.processes = append(p.processes, proc)
	return proc
}

// local translates a process's path into a path on the platter. The process sees only its directory and that
// directory's parent, which a store syncs when it creates the directory.
func (proc *Process) local(path string) (local string, ok bool) {
	path = filepath.Clean(path)
	if path == filepath.Dir(proc.dir) {
		return "", true
	}
	rest, ok := strings.CutPrefix(path+"/", proc.dir+"/")
	return dataName + "/" + rest, ok
}

// find is like state.find for a process's path. It also returns the last element of the path on the platter.
func (proc *Process) find(path string) (dir int, name string, at int) {
	local, ok := proc.local(path)
	if !ok {
		return noNode, "", noNode
	}
	dir, at = proc.p.state.find(local)
	return dir, filepath.Base(local), at
}

func notFoundError(doing, path string) error {
	return &fs.PathError{Op: doing, Path: path, Err: syscall.ENOENT}
}

// VFS implements disk.Disk. After Kill, SQLite no longer knows the name.
func (proc *Process) VFS() string { return proc.vfs.name() }

// Open implements disk.Disk. It ignores all flags except os.O_CREATE.
func (proc *Process) Open(path string, flag int) (disk.File, error) {
	proc.p.mu.Lock()
	defer proc.p.mu.Unlock()
	f, err := proc.open(path, flag)
	if err != nil {
		return nil, err // a nil *file would be a non-nil disk.File
	}
	return f, nil
}

func (proc *Process) open(path string, flag int) (*file, error) {
	if err := proc.attempt(Opening); err != nil {
		return nil, err
	}
	dir, name, at := proc.find(path)
	if at == noNode {
		if flag&os.O_CREATE == 0 || dir == noNode {
			return nil, notFoundError("open", path)
		}
		at = proc.p.create(dir, name, madeFile)
	}
	proc.p.openCounts[at]++
	return &file{p: proc.p, proc: proc, node: at, seenSyncFailures: proc.p.state.nodes[at].failedSyncs}, nil
}

// Lock implements disk.Disk.
func (proc *Process) Lock(path string) (io.Closer, bool, error) {
	proc.p.mu.Lock()
	defer proc.p.mu.Unlock()
	f, err := proc.open(path, os.O_CREATE)
	if err != nil {
		return nil, false, err
	}
	f.release()
	local, _ := proc.local(path)
	if proc.p.locked[local] {
		return nil, false, nil
	}
	proc.p.locked[local] = true
	return unlocker{proc, local}, true, nil
}

type unlocker struct {
	proc  *Process
	local string
}

func (u unlocker) Close() error {
	u.proc.p.mu.Lock()
	defer u.proc.p.mu.Unlock()
	if !u.proc.killed {
		delete(u.proc.p.locked, u.local)
	}
	return nil
}

// Sync implements disk.Disk.
func (proc *Process) Sync(path string) error {
	proc.p.mu.Lock()
	defer proc.p.mu.Unlock()
	return proc.sync(path)
}

func (proc *Process) sync(path string) error {
	if proc.killed {
		return errKilled
	}
	_, _, at := proc.find(path)
	if at == noNode {
		return notFoundError("sync", path)
	}
	return proc.syncNode(at)
}

func (proc *Process) syncNode(at int) error {
	p := proc.p
	n := p.state.nodes[at]
	if n.isDir() {
		if err := proc.attempt(SyncingDir); err != nil {
			return err
		}
		p.apply(change{kind: dirSynced, node: at})
		p.collectGarbage()
		return nil
	}
	err := proc.attempt(Syncing)
	switch {
	case err == nil:
		p.apply(change{kind: synced, node: at})
	case !proc.killed:
		p.apply(change{kind: syncFailed, node: at})
		n.lastSyncErr = err
	}
	return err
}

// Size implements disk.Disk.
func (proc *Process) Size(path string) (int64, error) {
	info, err := proc.Stat(path)
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// Stat implements disk.Disk.
func (proc *Process) Stat(path string) (fs.FileInfo, error) {
	proc.p.mu.Lock()
	defer proc.p.mu.Unlock()
	if err := proc.attempt(Looking); err != nil {
		return nil, err
	}
	_, name, at := proc.find(path)
	if at == noNode {
		return nil, notFoundError("stat", path)
	}
	n := proc.p.state.nodes[at]
	return fileInfo{name, int64(len(n.content)), n.isDir()}, nil
}

// Lstat implements disk.Disk. A platter has no links.
func (proc *Process) Lstat(path string) (fs.FileInfo, error) { return proc.Stat(path) }

// Space implements disk.Disk for any path. It does not call the hook, because a local file system serves this from
// memory.
func (proc *Process) Space(string) (free, total int64, err error) {
	proc.p.mu.Lock()
	defer proc.p.mu.Unlock()
	if proc.killed {
		return 0, 0, errKilled
	}
	return proc.p.free(), Capacity, nil
}

// Names implements disk.Disk.
func (proc *Process) Names(dir string) ([]string, error) {
	proc.p.mu.Lock()
	defer proc.p.mu.Unlock()
	if err := proc.attempt(Looking); err != nil {
		return nil, err
	}
	_, _, at := proc.find(dir)
	if at == noNode || !proc.p.state.nodes[at].isDir() {
		return nil, notFoundError("readdir", dir)
	}
	return slices.Sorted(maps.Keys(proc.p.state.nodes[at].names)), nil
}

// MkdirAll implements disk.Disk, but creates only the last directory in the path, which is all that a store needs.
func (proc *Process) MkdirAll(dir string) error {
	err := proc.Mkdir(dir)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

// Mkdir implements disk.Disk. The hook sees a write.
func (proc *Process) Mkdir(dir string) error {
	proc.p.mu.Lock()
	defer proc.p.mu.Unlock()
	if err := proc.callHook(Writing); err != nil {
		return err
	}
	parent, name, at := proc.find(dir)
	switch {
	case at != noNode:
		return &fs.PathError{Op: "mkdir", Path: dir, Err: syscall.EEXIST}
	case parent == noNode:
		return notFoundError("mkdir", dir)
	default:
		proc.p.create(parent, name, madeDir)
	}
	return nil
}

// Rename implements disk.Disk, within one directory.
func (proc *Process) Rename(from, to string) error {
	proc.p.mu.Lock()
	defer proc.p.mu.Unlock()
	if err := proc.attempt(Renaming); err != nil {
		return err
	}
	dir, oldName, at := proc.find(from)
	other, newName, _ := proc.find(to)
	if at == noNode || dir == noNode || other != dir {
		return notFoundError("rename", from)
	}
	proc.p.apply(change{kind: entriesChanged, node: dir, entries: map[string]int{oldName: noNode, newName: at}})
	proc.p.collectGarbage()
	return nil
}

// Remove implements disk.Disk. It also removes a directory that is not empty.
func (proc *Process) Remove(path string) error {
	proc.p.mu.Lock()
	defer proc.p.mu.Unlock()
	if err := proc.attempt(Removing); err != nil {
		return err
	}
	dir, name, at := proc.find(path)
	if at == noNode || dir == noNode {
		return notFoundError("remove", path)
	}
	proc.p.apply(change{kind: entriesChanged, node: dir, entries: map[string]int{name: noNode}})
	proc.p.collectGarbage()
	return nil
}

// RemoveAll implements disk.Disk.
func (proc *Process) RemoveAll(path string) error {
	err := proc.Remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Reread implements disk.Disk. It drops nothing, like a system that keeps its page cache. The hook sees a read.
func (proc *Process) Reread(string) error {
	proc.p.mu.Lock()
	defer proc.p.mu.Unlock()
	return proc.callHook(Reading)
}
