package sqlite

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// This file shows platters to SQLite: the methods of a VFS and of its files, as sqlite3.h has them.
// They behave like those of SQLite's own for Unix (os_unix.c), down to what those ignore: the same system calls in the
// same order, the same code for what each of them says, and errno behind it.

// vfsHandle is what SQLite keeps for us of an open file.
type vfsHandle struct {
	methods uintptr
	id      uintptr
}

// vfsFile is an open file; of a database also what it has locked.
type vfsFile struct {
	*platterFile
	path      string
	dirUnsure bool  // made with a name that the first sync must keep, too
	level     int32 // SQLITE_LOCK_…
	lastErrno syscall.Errno
	shm       *sharedMemory
	holds     [lib.SQLITE_SHM_NLOCK]int32 // 0, SQLITE_SHM_SHARED or SQLITE_SHM_EXCLUSIVE
}

// sharedMemory is the WAL's index, which all connections to a database share.
type sharedMemory struct {
	readOnly bool // its file could be opened only so: then nobody may begin it
	regions  []uintptr
	users    int
	shared   [lib.SQLITE_SHM_NLOCK]int
	alone    [lib.SQLITE_SHM_NLOCK]bool
}

var vfsFiles struct {
	sync.Mutex
	last uintptr
	by   map[uintptr]*vfsFile
}

func vfsFileOf(address uintptr) *vfsFile {
	vfsFiles.Lock()
	defer vfsFiles.Unlock()
	return vfsFiles.by[at[vfsHandle](address).id]
}

var (
	theVFS     lib.Tsqlite3_vfs
	theMethods lib.Tsqlite3_io_methods
)

// vfsName registers the VFS, once, and gives its name.
var vfsName = sync.OnceValue(func() string {
	const name = "platter"
	tls := libc.NewTLS() // for as long as the process
	own := at[lib.Tsqlite3_vfs](lib.Xsqlite3_vfs_find(tls, 0))
	cname, err := libc.CString(name)
	if err != nil {
		panic(err)
	}
	theMethods.FiVersion = 2
	method(&theMethods.FxClose, xClose)
	method(&theMethods.FxRead, xRead)
	method(&theMethods.FxWrite, xWrite)
	method(&theMethods.FxTruncate, xTruncate)
	method(&theMethods.FxSync, xSync)
	method(&theMethods.FxFileSize, xFileSize)
	method(&theMethods.FxLock, xLock)
	method(&theMethods.FxUnlock, xUnlock)
	method(&theMethods.FxCheckReservedLock, xCheckReservedLock)
	method(&theMethods.FxFileControl, xFileControl)
	method(&theMethods.FxSectorSize, xSectorSize)
	method(&theMethods.FxDeviceCharacteristics, xDeviceCharacteristics)
	method(&theMethods.FxShmMap, xShmMap)
	method(&theMethods.FxShmLock, xShmLock)
	method(&theMethods.FxShmBarrier, xShmBarrier)
	method(&theMethods.FxShmUnmap, xShmUnmap)

	theVFS.FiVersion, theVFS.FszOsFile = 2, int32(unsafe.Sizeof(vfsHandle{}))
	theVFS.FmxPathname, theVFS.FzName = 512, cname
	method(&theVFS.FxOpen, xOpen)
	method(&theVFS.FxDelete, xDelete)
	method(&theVFS.FxAccess, xAccess)
	method(&theVFS.FxFullPathname, xFullPathname)
	theVFS.FxRandomness, theVFS.FxSleep = own.FxRandomness, own.FxSleep
	theVFS.FxCurrentTime, theVFS.FxCurrentTimeInt64 = own.FxCurrentTime, own.FxCurrentTimeInt64
	theVFS.FxGetLastError = own.FxGetLastError
	if rc := lib.Xsqlite3_vfs_register(tls, uintptr(unsafe.Pointer(&theVFS)), 0); rc != lib.SQLITE_OK {
		panic(rc)
	}
	return name
})

// failed notes why an operation failed: for xGetLastError, and for SQLITE_FCNTL_LAST_ERRNO if it was one of f.
func (f *vfsFile) failed(tls *libc.TLS, err error) syscall.Errno {
	var errno syscall.Errno
	errors.As(err, &errno)
	*at[int32](libc.X__errno_location(tls)) = int32(errno)
	if f != nil {
		f.lastErrno = errno
	}
	return errno
}

// method puts a function where SQLite looks for its address.
func method[F any](to *uintptr, f F) { *(*F)(unsafe.Pointer(to)) = f }

// result is SQLite's word for err.
func (f *vfsFile) result(tls *libc.TLS, err error, word int32) int32 {
	if err == nil {
		return lib.SQLITE_OK
	}
	f.failed(tls, err)
	return word
}

func xOpen(tls *libc.TLS, _, name, to uintptr, flags int32, out uintptr) int32 {
	h := at[vfsHandle](to)
	h.methods = 0
	f := &vfsFile{}
	if name == 0 { // a temporary file, which nobody sees
		scrap := newPlatterState()
		scrap.nodes = append(scrap.nodes, &node{})
		f.platterFile = &platterFile{p: &Platter{state: scrap, done: map[Kind]int{}}, node: 1}
	} else {
		f.path = libc.GoString(name)
		rc := f.openNamed(tls, &flags)
		if rc != lib.SQLITE_OK {
			return rc
		}
	}
	vfsFiles.Lock()
	vfsFiles.last++
	if vfsFiles.by == nil {
		vfsFiles.by = map[uintptr]*vfsFile{}
	}
	vfsFiles.by[vfsFiles.last] = f
	h.id = vfsFiles.last
	vfsFiles.Unlock()
	if out != 0 {
		*at[int32](out) = flags
	}
	h.methods = uintptr(unsafe.Pointer(&theMethods))
	return lib.SQLITE_OK
}

// openNamed opens f. What cannot be opened for writing is opened for reading: flags say so then.
func (f *vfsFile) openNamed(tls *libc.TLS, flags *int32) int32 {
	p, _ := platterOf(f.path)
	if p == nil {
		return lib.SQLITE_CANTOPEN
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	journal := *flags&(lib.SQLITE_OPEN_WAL|lib.SQLITE_OPEN_MAIN_JOURNAL) != 0
	if journal { // it gets the mode of the database
		if err := p.attempt(p.life, Looking); err != nil {
			return f.result(tls, err, lib.SQLITE_IOERR_FSTAT)
		}
	}
	flag := os.O_RDWR
	if *flags&lib.SQLITE_OPEN_CREATE != 0 {
		flag |= os.O_CREATE
	}
	opened, err := p.openIn(p.life, f.path, flag)
	if err != nil && *flags&lib.SQLITE_OPEN_READWRITE != 0 {
		*flags = *flags&^(lib.SQLITE_OPEN_READWRITE|lib.SQLITE_OPEN_CREATE) | lib.SQLITE_OPEN_READONLY
		opened, err = p.openIn(p.life, f.path, os.O_RDONLY)
	}
	if err != nil {
		return f.result(tls, err, lib.SQLITE_CANTOPEN)
	}
	if *flags&lib.SQLITE_OPEN_MAIN_DB != 0 {
		if err := p.attempt(p.life, Looking); err != nil {
			return f.result(tls, err, lib.SQLITE_IOERR)
		}
	}
	f.platterFile, f.dirUnsure = opened, journal && flag&os.O_CREATE != 0
	return lib.SQLITE_OK
}

func xDelete(tls *libc.TLS, _, name uintptr, syncDir int32) int32 {
	path := libc.GoString(name)
	p, _ := platterOf(path)
	if p == nil {
		return lib.SQLITE_IOERR_DELETE
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var none *vfsFile
	err := p.removeIn(p.life, path)
	switch {
	case missing(err):
		return none.result(tls, err, lib.SQLITE_IOERR_DELETE_NOENT)
	case err == nil && syncDir != 0:
		return none.result(tls, p.syncIn(p.life, filepath.Dir(path)), lib.SQLITE_IOERR_DIR_FSYNC)
	}
	return none.result(tls, err, lib.SQLITE_IOERR_DELETE)
}

// An empty file counts as none, and so does one that cannot be looked at.
func xAccess(_ *libc.TLS, _, name uintptr, flags int32, out uintptr) int32 {
	path := libc.GoString(name)
	*at[int32](out) = 0
	p, _ := platterOf(path)
	if p == nil {
		return lib.SQLITE_OK
	}
	size, err := p.Size(path)
	if err == nil && (size > 0 || flags != lib.SQLITE_ACCESS_EXISTS) {
		*at[int32](out) = 1
	}
	return lib.SQLITE_OK
}

func xFullPathname(_ *libc.TLS, _, name uintptr, most int32, out uintptr) int32 {
	path := libc.GoString(name)
	if len(path) >= int(most) {
		return lib.SQLITE_CANTOPEN
	}
	copy(bytesAt(out, most), path+"\x00")
	return lib.SQLITE_OK
}

func xClose(tls *libc.TLS, address uintptr) int32 {
	f := vfsFileOf(address)
	xUnlock(tls, address, lib.SQLITE_LOCK_NONE)
	f.unmap()
	vfsFiles.Lock()
	delete(vfsFiles.by, at[vfsHandle](address).id)
	vfsFiles.Unlock()
	return lib.SQLITE_OK
}

func xRead(tls *libc.TLS, address, to uintptr, n int32, off int64) int32 {
	f, b := vfsFileOf(address), bytesAt(to, n)
	got, err := f.ReadAt(b, off)
	switch {
	case err == nil:
		return lib.SQLITE_OK
	case err == io.EOF:
		f.lastErrno = 0
		clear(b[got:])
		return lib.SQLITE_IOERR_SHORT_READ
	}
	switch f.failed(tls, err) {
	case syscall.EIO, syscall.ENXIO, syscall.ERANGE:
		return lib.SQLITE_IOERR_CORRUPTFS // which a statement turns into SQLITE_CORRUPT
	}
	return lib.SQLITE_IOERR_READ
}

func xWrite(tls *libc.TLS, address, from uintptr, n int32, off int64) int32 {
	f := vfsFileOf(address)
	_, err := f.WriteAt(bytesAt(from, n), off)
	if err != nil && f.failed(tls, err) == syscall.ENOSPC {
		f.lastErrno = 0
		return lib.SQLITE_FULL
	}
	return f.result(tls, err, lib.SQLITE_IOERR_WRITE)
}

func xTruncate(tls *libc.TLS, address uintptr, size int64) int32 {
	f := vfsFileOf(address)
	return f.result(tls, f.truncate(size), lib.SQLITE_IOERR_TRUNCATE)
}

func xSync(tls *libc.TLS, address uintptr, _ int32) int32 {
	f := vfsFileOf(address)
	if err := f.Sync(); err != nil {
		return f.result(tls, err, lib.SQLITE_IOERR_FSYNC)
	}
	if f.dirUnsure {
		f.p.mu.Lock()
		_ = f.p.syncIn(f.life, filepath.Dir(f.path)) // SQLite's own does not look either
		f.p.mu.Unlock()
		f.dirUnsure = false
	}
	return lib.SQLITE_OK
}

func xFileSize(tls *libc.TLS, address, out uintptr) int32 {
	f := vfsFileOf(address)
	size, err := f.size()
	if err == nil {
		*at[int64](out) = size
	}
	return f.result(tls, err, lib.SQLITE_IOERR_FSTAT)
}

func xLock(_ *libc.TLS, address uintptr, level int32) int32 {
	f := vfsFileOf(address)
	f.p.mu.Lock()
	defer f.p.mu.Unlock()
	if f.life != f.p.life {
		return lib.SQLITE_IOERR_LOCK
	}
	n := f.p.state.nodes[f.node]
	others := func(holder *vfsFile) bool { return holder != nil && holder != f }
	if level <= f.level {
		return lib.SQLITE_OK
	}
	switch {
	case others(n.exclusive), others(n.pendingLock):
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
		n.pendingLock = f
		if n.readers > 1 {
			f.level = lib.SQLITE_LOCK_PENDING
			return lib.SQLITE_BUSY
		}
		n.exclusive = f
	}
	f.level = level
	return lib.SQLITE_OK
}

func xUnlock(_ *libc.TLS, address uintptr, level int32) int32 {
	f := vfsFileOf(address)
	f.p.mu.Lock()
	defer f.p.mu.Unlock()
	if level >= f.level {
		return lib.SQLITE_OK
	}
	had := f.level
	f.level = level
	if f.life != f.p.life {
		return lib.SQLITE_OK
	}
	n := f.p.state.nodes[f.node]
	for _, holder := range []**vfsFile{&n.reserved, &n.pendingLock, &n.exclusive} {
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
	if f.p.state.nodes[f.node].reserved != nil {
		*at[int32](out) = 1
	}
	return lib.SQLITE_OK
}

// Asked how much is mapped into memory it says: nothing.
func xFileControl(_ *libc.TLS, address uintptr, op int32, arg uintptr) int32 {
	switch op {
	case lib.SQLITE_FCNTL_MMAP_SIZE:
		*at[int64](arg) = 0
	case lib.SQLITE_FCNTL_LAST_ERRNO:
		*at[int32](arg) = int32(vfsFileOf(address).lastErrno)
	default:
		return lib.SQLITE_NOTFOUND
	}
	return lib.SQLITE_OK
}

func xSectorSize(*libc.TLS, uintptr) int32 { return 4096 }

func xDeviceCharacteristics(*libc.TLS, uintptr) int32 {
	return lib.SQLITE_IOCAP_POWERSAFE_OVERWRITE | lib.SQLITE_IOCAP_SUBPAGE_READ
}

const regionSize = 32768

func xShmMap(tls *libc.TLS, address uintptr, i, size, extend int32, out uintptr) int32 {
	f := vfsFileOf(address)
	f.p.mu.Lock()
	defer f.p.mu.Unlock()
	*at[uintptr](out) = 0
	if f.life != f.p.life || size != regionSize {
		return lib.SQLITE_IOERR_SHMMAP
	}
	if f.shm == nil {
		if rc := f.openShared(tls); rc != lib.SQLITE_OK {
			return rc
		}
	}
	if f.shm.readOnly {
		return lib.SQLITE_READONLY_CANTINIT
	}
	for int(i) >= len(f.shm.regions) {
		if err := f.p.attempt(f.life, Looking); err != nil {
			return f.result(tls, err, lib.SQLITE_IOERR_SHMSIZE)
		}
		if extend == 0 {
			return lib.SQLITE_OK
		}
		if err := f.p.attempt(f.life, Writing); err != nil {
			return f.result(tls, err, lib.SQLITE_IOERR_SHMSIZE)
		}
		if err := f.p.attempt(f.life, Mapping); err != nil {
			return f.result(tls, err, lib.SQLITE_IOERR_SHMMAP)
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

// openShared opens the file of the WAL's index, as far as that can fail: the index itself is in memory, and no crash
// leaves any of it.
func (f *vfsFile) openShared(tls *libc.TLS) int32 {
	shm := f.p.shared[f.node]
	if shm == nil {
		if err := f.p.attempt(f.life, Looking); err != nil {
			return f.result(tls, err, lib.SQLITE_IOERR_FSTAT)
		}
		shm = &sharedMemory{readOnly: f.p.attempt(f.life, Opening) != nil}
		if shm.readOnly {
			if err := f.p.attempt(f.life, Opening); err != nil {
				return f.result(tls, err, lib.SQLITE_CANTOPEN)
			}
		} else if err := f.p.attempt(f.life, Truncating); err != nil {
			return f.result(tls, err, lib.SQLITE_IOERR_SHMOPEN)
		}
		f.p.shared[f.node] = shm
	}
	f.shm = shm
	shm.users++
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
	alone := flags&lib.SQLITE_SHM_EXCLUSIVE != 0
	for i := first; i < first+n; i++ {
		others := f.shm.shared[i]
		if f.holds[i] == lib.SQLITE_SHM_SHARED {
			others--
		}
		if f.holds[i] != lib.SQLITE_SHM_EXCLUSIVE && (f.shm.alone[i] || alone && others > 0) {
			return lib.SQLITE_BUSY
		}
	}
	for i := first; i < first+n; i++ {
		if f.holds[i] != 0 {
			continue
		}
		if f.holds[i] = lib.SQLITE_SHM_SHARED; alone {
			f.holds[i], f.shm.alone[i] = lib.SQLITE_SHM_EXCLUSIVE, true
		} else {
			f.shm.shared[i]++
		}
	}
	return lib.SQLITE_OK
}

func (m *sharedMemory) release(i int32, f *vfsFile) {
	switch f.holds[i] {
	case lib.SQLITE_SHM_SHARED:
		m.shared[i]--
	case lib.SQLITE_SHM_EXCLUSIVE:
		m.alone[i] = false
	}
	f.holds[i] = 0
}

func xShmBarrier(_ *libc.TLS, address uintptr) {
	f := vfsFileOf(address)
	f.p.mu.Lock()
	defer f.p.mu.Unlock() // orders memory, too
}

func xShmUnmap(_ *libc.TLS, address uintptr, _ int32) int32 {
	vfsFileOf(address).unmap()
	return lib.SQLITE_OK
}

// unmap lets go of the shared memory, and frees it if nobody else has it.
func (f *vfsFile) unmap() {
	f.p.mu.Lock()
	defer f.p.mu.Unlock()
	if f.shm == nil {
		return
	}
	for i := range f.holds {
		f.shm.release(int32(i), f)
	}
	if f.shm.users--; f.shm.users == 0 {
		for _, region := range f.shm.regions {
			libc.Xfree(nil, region)
		}
		if f.p.shared[f.node] == f.shm {
			delete(f.p.shared, f.node)
		}
	}
	f.shm = nil
}
