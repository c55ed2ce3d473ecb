package platter

// This file implements the state that SQLite's connections share through the VFS: database locks and the WAL index.

import (
	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// fileLocks are the locks that connections hold on a database.
type fileLocks struct {
	readers                      int
	reserved, pending, exclusive *vfsFile
}

func xLock(_ *libc.TLS, address uintptr, level int32) int32 {
	f := vfsFileOf(address)
	f.p.mu.Lock()
	defer f.p.mu.Unlock()
	if f.proc.killed {
		return lib.SQLITE_IOERR_LOCK
	}
	n := &f.p.state.nodes[f.node].locks
	others := func(holder *vfsFile) bool { return holder != nil && holder != f }
	if level <= f.lockLevel {
		return lib.SQLITE_OK
	}
	switch {
	case others(n.exclusive), others(n.pending):
		return lib.SQLITE_BUSY
	case level >= lib.SQLITE_LOCK_RESERVED && others(n.reserved):
		return lib.SQLITE_BUSY
	}
	switch level {
	case lib.SQLITE_LOCK_SHARED:
		n.readers++
	case lib.SQLITE_LOCK_RESERVED:
		n.reserved = f
	case lib.SQLITE_LOCK_EXCLUSIVE:
		n.pending = f
		if n.readers > 1 {
			f.lockLevel = lib.SQLITE_LOCK_PENDING
			return lib.SQLITE_BUSY
		}
		n.exclusive = f
	}
	f.lockLevel = level
	return lib.SQLITE_OK
}

func xUnlock(_ *libc.TLS, address uintptr, level int32) int32 {
	f := vfsFileOf(address)
	f.p.mu.Lock()
	defer f.p.mu.Unlock()
	if level >= f.lockLevel {
		return lib.SQLITE_OK
	}
	had := f.lockLevel
	f.lockLevel = level
	if f.proc.killed {
		return lib.SQLITE_OK
	}
	n := &f.p.state.nodes[f.node].locks
	for _, holder := range []**vfsFile{&n.reserved, &n.pending, &n.exclusive} {
		if *holder == f {
			*holder = nil
		}
	}
	if level == lib.SQLITE_LOCK_NONE && had >= lib.SQLITE_LOCK_SHARED {
		n.readers--
	}
	return lib.SQLITE_OK
}

func xCheckReservedLock(_ *libc.TLS, address, out uintptr) int32 {
	f := vfsFileOf(address)
	f.p.mu.Lock()
	defer f.p.mu.Unlock()
	*at[int32](out) = 0
	if f.proc.killed {
		return lib.SQLITE_IOERR_CHECKRESERVEDLOCK
	}
	if f.p.state.nodes[f.node].locks.reserved != nil {
		*at[int32](out) = 1
	}
	return lib.SQLITE_OK
}

// sharedMemory is the WAL index, which all connections to a database share. After Kill, the old connections keep their
// index, and the next process gets a new one.
type sharedMemory struct {
	readOnly  bool // its file could only be opened read-only, so it can't be initialised
	regions   []uintptr
	users     int
	shared    [lib.SQLITE_SHM_NLOCK]int
	exclusive [lib.SQLITE_SHM_NLOCK]bool
}

const regionSize = 32768

func xShmMap(tls *libc.TLS, address uintptr, i, size, extend int32, out uintptr) int32 {
	f := vfsFileOf(address)
	f.p.mu.Lock()
	defer f.p.mu.Unlock()
	*at[uintptr](out) = 0
	if f.proc.killed || size != regionSize {
		return lib.SQLITE_IOERR_SHMMAP
	}
	if f.shm == nil {
		rc := f.openShared(tls)
		if rc != lib.SQLITE_OK {
			return rc
		}
	}
	if f.shm.readOnly {
		return lib.SQLITE_READONLY_CANTINIT
	}
	for int(i) >= len(f.shm.regions) {
		if err := f.proc.attempt(Looking); err != nil {
			return f.resultCode(tls, err, lib.SQLITE_IOERR_SHMSIZE)
		}
		if extend == 0 {
			return lib.SQLITE_OK
		}
		if err := f.proc.attempt(Writing); err != nil {
			return f.resultCode(tls, err, lib.SQLITE_IOERR_SHMSIZE)
		}
		if err := f.proc.attempt(Mapping); err != nil {
			return f.resultCode(tls, err, lib.SQLITE_IOERR_SHMMAP)
		}
		region := libc.Xcalloc(tls, 1, regionSize)
		if region == 0 {
			return lib.SQLITE_NOMEM
		}
		f.shm.regions = append(f.shm.regions, region)
	}
	*at[uintptr](out) = f.shm.regions[i]
	return lib.SQLITE_OK
}

// openShared simulates opening the WAL index file, so that the system calls involved can fail. The index itself is in
// memory, uses no space on the platter, and never survives a crash.
func (f *vfsFile) openShared(tls *libc.TLS) int32 {
	if f.p.shared[f.node] == nil {
		if err := f.proc.attempt(Looking); err != nil {
			return f.resultCode(tls, err, lib.SQLITE_IOERR_FSTAT)
		}
		shm := &sharedMemory{readOnly: f.proc.attempt(Opening) != nil}
		if shm.readOnly {
			if err := f.proc.attempt(Opening); err != nil {
				return f.resultCode(tls, err, lib.SQLITE_CANTOPEN)
			}
		} else if err := f.proc.attempt(Truncating); err != nil {
			return f.resultCode(tls, err, lib.SQLITE_IOERR_SHMOPEN)
		}
		if f.p.shared[f.node] == nil { // another connection may have created it while the hook ran
			f.p.shared[f.node] = shm
		}
	}
	f.shm = f.p.shared[f.node]
	f.shm.users++
	return lib.SQLITE_OK
}

func xShmLock(_ *libc.TLS, address uintptr, first, n, flags int32) int32 {
	f := vfsFileOf(address)
	f.p.mu.Lock()
	defer f.p.mu.Unlock()
	if f.shm == nil {
		return lib.SQLITE_IOERR_SHMLOCK
	}
	if flags&lib.SQLITE_SHM_UNLOCK != 0 {
		for i := first; i < first+n; i++ {
			f.shm.release(i, f)
		}
		return lib.SQLITE_OK
	}
	if f.proc.killed { // otherwise the connection could still read from its cache
		return lib.SQLITE_IOERR_SHMLOCK
	}
	alone := flags&lib.SQLITE_SHM_EXCLUSIVE != 0
	for i := first; i < first+n; i++ {
		others := f.shm.shared[i]
		if f.shmLocks[i] == lib.SQLITE_SHM_SHARED {
			others--
		}
		if f.shmLocks[i] != lib.SQLITE_SHM_EXCLUSIVE && (f.shm.exclusive[i] || (alone && others > 0)) {
			return lib.SQLITE_BUSY
		}
	}
	for i := first; i < first+n; i++ {
		if f.shmLocks[i] != 0 {
			continue
		}
		if alone {
			f.shmLocks[i] = lib.SQLITE_SHM_EXCLUSIVE
			f.shm.exclusive[i] = true
		} else {
			f.shmLocks[i] = lib.SQLITE_SHM_SHARED
			f.shm.shared[i]++
		}
	}
	return lib.SQLITE_OK
}

func (m *sharedMemory) release(i int32, f *vfsFile) {
	switch f.shmLocks[i] {
	case lib.SQLITE_SHM_SHARED:
		m.shared[i]--
	case lib.SQLITE_SHM_EXCLUSIVE:
		m.exclusive[i] = false
	}
	f.shmLocks[i] = 0
}

func xShmBarrier(_ *libc.TLS, address uintptr) {
	f := vfsFileOf(address)
	f.p.mu.Lock()
	defer f.p.mu.Unlock() // locking acts as the memory barrier
}

func xShmUnmap(_ *libc.TLS, address uintptr, _ int32) int32 {
	vfsFileOf(address).unmap()
	return lib.SQLITE_OK
}

// unmap releases the file's reference to the shared memory, and frees the memory if it was the last reference.
func (f *vfsFile) unmap() {
	f.p.mu.Lock()
	defer f.p.mu.Unlock()
	if f.shm == nil {
		return
	}
	for i := range f.shmLocks {
		f.shm.release(int32(i), f)
	}
	f.shm.users--
	if f.shm.users == 0 {
		for _, region := range f.shm.regions {
			libc.Xfree(nil, region)
		}
		if f.p.shared[f.node] == f.shm {
			delete(f.p.shared, f.node)
		}
	}
	f.shm = nil
}
