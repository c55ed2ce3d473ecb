package platter

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"modernc.org/libc"
	"modernc.org/libc/sys/types"
	lib "modernc.org/sqlite/lib"
)

// This file exposes platters to SQLite by implementing the VFS and file methods declared in sqlite3.h. They mimic
// SQLite's own Unix VFS (os_unix.c) exactly, including the errors that it ignores: they make the same system calls in
// the same order, and return the same result codes and errno values.

// vfsHandle is the sqlite3_file structure that SQLite allocates for each open file.
type vfsHandle struct {
	methods uintptr
	id      uintptr
}

// vfsFile is an open file and, for a database, the locks that its connection holds.
type vfsFile struct {
	*file
	path         string
	needsDirSync bool  // the first sync must also sync the directory entry
	lockLevel    int32 // one of the SQLITE_LOCK constants
	lastErrno    syscall.Errno
	shm          *sharedMemory
	shmLocks     [lib.SQLITE_SHM_NLOCK]int32 // 0, SQLITE_SHM_SHARED or SQLITE_SHM_EXCLUSIVE
}

// handleTable maps Go values to integer handles that can be stored in C memory.
type handleTable[T any] struct {
	mu   sync.Mutex
	last uintptr
	byID map[uintptr]*T
}

func (h *handleTable[T]) add(v *T) uintptr {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byID == nil {
		h.byID = map[uintptr]*T{}
	}
	h.last++
	h.byID[h.last] = v
	return h.last
}

func (h *handleTable[T]) get(id uintptr) *T {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.byID[id]
}

func (h *handleTable[T]) remove(id uintptr) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.byID, id)
}

var (
	vfsFiles     handleTable[vfsFile]
	vfsProcesses handleTable[Process] // the processes that have not been killed
)

func vfsFileOf(address uintptr) *vfsFile { return vfsFiles.get(at[vfsHandle](address).id) }

// vfs is the address of a process's sqlite3_vfs. That memory is never freed, because the connections of a killed
// process still point to it. It takes about 200 bytes.
type vfs uintptr

func registerVFS(proc *Process) vfs {
	tls := libc.NewTLS()
	defer tls.Close()
	address := libc.Xcalloc(tls, 1, types.Size_t(unsafe.Sizeof(lib.Tsqlite3_vfs{})))
	name, err := libc.CString(vfs(address).name())
	if address == 0 || err != nil {
		panic("platter: no memory for a VFS")
	}
	v := at[lib.Tsqlite3_vfs](address)
	*v = vfsTemplate()
	v.FzName = name
	v.FpAppData = vfsProcesses.add(proc)
	rc := lib.Xsqlite3_vfs_register(tls, address, 0)
	if rc != lib.SQLITE_OK {
		panic(fmt.Sprintf("platter: SQLite refuses a VFS with code %d", rc))
	}
	return vfs(address)
}

func (v vfs) unregister() {
	tls := libc.NewTLS()
	defer tls.Close()
	lib.Xsqlite3_vfs_unregister(tls, uintptr(v))
	vfsProcesses.remove(at[lib.Tsqlite3_vfs](uintptr(v)).FpAppData)
}

func (v vfs) name() string { return fmt.Sprintf("platter-%x", uintptr(v)) }

// process returns the VFS's process, or nil after Kill.
func (v vfs) process() *Process { return vfsProcesses.get(at[lib.Tsqlite3_vfs](uintptr(v)).FpAppData) }

// ioMethods is the method table that all files share. vfsTemplate initialises it.
var ioMethods lib.Tsqlite3_io_methods

// vfsTemplate returns the fields that are common to the VFSs of all processes.
var vfsTemplate = sync.OnceValue(func() (v lib.Tsqlite3_vfs) {
	tls := libc.NewTLS()
	defer tls.Close()
	own := at[lib.Tsqlite3_vfs](lib.Xsqlite3_vfs_find(tls, 0))
	ioMethods.FiVersion = 2
	setMethod(&ioMethods.FxClose, xClose)
	setMethod(&ioMethods.FxRead, xRead)
	setMethod(&ioMethods.FxWrite, xWrite)
	setMethod(&ioMethods.FxTruncate, xTruncate)
	setMethod(&ioMethods.FxSync, xSync)
	setMethod(&ioMethods.FxFileSize, xFileSize)
	setMethod(&ioMethods.FxLock, xLock)
	setMethod(&ioMethods.FxUnlock, xUnlock)
	setMethod(&ioMethods.FxCheckReservedLock, xCheckReservedLock)
	setMethod(&ioMethods.FxFileControl, xFileControl)
	setMethod(&ioMethods.FxSectorSize, xSectorSize)
	setMethod(&ioMethods.FxDeviceCharacteristics, xDeviceCharacteristics)
	setMethod(&ioMethods.FxShmMap, xShmMap)
	setMethod(&ioMethods.FxShmLock, xShmLock)
	setMethod(&ioMethods.FxShmBarrier, xShmBarrier)
	setMethod(&ioMethods.FxShmUnmap, xShmUnmap)

	v.FiVersion = 2
	v.FszOsFile = int32(unsafe.Sizeof(vfsHandle{}))
	v.FmxPathname = 512
	setMethod(&v.FxOpen, xOpen)
	setMethod(&v.FxDelete, xDelete)
	setMethod(&v.FxAccess, xAccess)
	setMethod(&v.FxFullPathname, xFullPathname)
	setMethod(&v.FxSleep, xSleep)
	v.FxRandomness = own.FxRandomness
	v.FxCurrentTime = own.FxCurrentTime
	v.FxCurrentTimeInt64 = own.FxCurrentTimeInt64
	v.FxGetLastError = own.FxGetLastError
	return v
})

// at returns a pointer to the value at an address in SQLite's memory.
func at[T any](address uintptr) *T            { return *(**T)(unsafe.Pointer(&address)) }
func bytesAt(address uintptr, n int32) []byte { return unsafe.Slice(at[byte](address), n) }

// recordErrno stores the errno of a failed operation for xGetLastError and, unless f is nil, for
// SQLITE_FCNTL_LAST_ERRNO.
func (f *vfsFile) recordErrno(tls *libc.TLS, err error) syscall.Errno {
	var errno syscall.Errno
	errors.As(err, &errno)
	*at[int32](libc.X__errno_location(tls)) = int32(errno)
	if f != nil {
		f.lastErrno = errno
	}
	return errno
}

// setMethod stores a Go function in one of SQLite's function pointers.
func setMethod[F any](to *uintptr, f F) { *(*F)(unsafe.Pointer(to)) = f }

// resultCode returns SQLITE_OK if err is nil. Otherwise it records the errno and returns the result code word.
func (f *vfsFile) resultCode(tls *libc.TLS, err error, word int32) int32 {
	if err == nil {
		return lib.SQLITE_OK
	}
	_ = f.recordErrno(tls, err)
	return word
}

func xOpen(tls *libc.TLS, v, name, to uintptr, flags int32, out uintptr) int32 {
	h := at[vfsHandle](to)
	h.methods = 0
	proc := vfs(v).process()
	if proc == nil {
		return lib.SQLITE_CANTOPEN
	}
	f := &vfsFile{}
	if name == 0 {
		f.file = temporaryFile()
	} else {
		f.path = libc.GoString(name)
		rc := f.openNamed(tls, proc, &flags)
		if rc != lib.SQLITE_OK {
			return rc
		}
	}
	h.id = vfsFiles.add(f)
	if out != 0 {
		*at[int32](out) = flags
	}
	h.methods = uintptr(unsafe.Pointer(&ioMethods))
	return lib.SQLITE_OK
}

// temporaryFile returns a file on a private platter.
func temporaryFile() *file {
	p := New()
	return &file{p: p, proc: &Process{p: p}, node: p.create(rootNode, dataName, madeFile)}
}

// openNamed opens the file at f.path. If the file can't be opened for writing, it opens it read-only and updates flags.
func (f *vfsFile) openNamed(tls *libc.TLS, proc *Process, flags *int32) int32 {
	proc.p.mu.Lock()
	defer proc.p.mu.Unlock()
	journal := *flags&(lib.SQLITE_OPEN_WAL|lib.SQLITE_OPEN_MAIN_JOURNAL) != 0
	if journal { // SQLite stats the database to copy its permissions
		if err := proc.attempt(Looking); err != nil {
			return f.resultCode(tls, err, lib.SQLITE_IOERR_FSTAT)
		}
	}
	flag := os.O_RDWR
	if *flags&lib.SQLITE_OPEN_CREATE != 0 {
		flag |= os.O_CREATE
	}
	opened, err := proc.open(f.path, flag)
	if err != nil && *flags&lib.SQLITE_OPEN_READWRITE != 0 {
		*flags = *flags&^(lib.SQLITE_OPEN_READWRITE|lib.SQLITE_OPEN_CREATE) | lib.SQLITE_OPEN_READONLY
		opened, err = proc.open(f.path, os.O_RDONLY)
	}
	if err != nil {
		return f.resultCode(tls, err, lib.SQLITE_CANTOPEN)
	}
	if *flags&lib.SQLITE_OPEN_MAIN_DB != 0 {
		if err := proc.attempt(Looking); err != nil {
			opened.release()
			return f.resultCode(tls, err, lib.SQLITE_IOERR)
		}
	}
	f.file = opened
	f.needsDirSync = journal && flag&os.O_CREATE != 0
	return lib.SQLITE_OK
}

func xDelete(tls *libc.TLS, v, name uintptr, syncDir int32) int32 {
	path := libc.GoString(name)
	proc := vfs(v).process()
	if proc == nil {
		return lib.SQLITE_IOERR_DELETE
	}
	var none *vfsFile
	err := proc.Remove(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return none.resultCode(tls, err, lib.SQLITE_IOERR_DELETE_NOENT)
	case err == nil && syncDir != 0:
		return none.resultCode(tls, proc.Sync(filepath.Dir(path)), lib.SQLITE_IOERR_DIR_FSYNC)
	}
	return none.resultCode(tls, err, lib.SQLITE_IOERR_DELETE)
}

// xAccess reports whether a file exists. An empty file counts as missing, and so does one for which stat fails.
func xAccess(_ *libc.TLS, v, name uintptr, flags int32, out uintptr) int32 {
	path := libc.GoString(name)
	*at[int32](out) = 0
	proc := vfs(v).process()
	if proc == nil {
		return lib.SQLITE_OK
	}
	size, err := proc.Size(path)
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

// xSleep uses Go's clock, which is virtual inside testing/synctest.
func xSleep(_ *libc.TLS, _ uintptr, microseconds int32) int32 {
	time.Sleep(time.Duration(microseconds) * time.Microsecond)
	return microseconds
}

func xClose(tls *libc.TLS, address uintptr) int32 {
	f := vfsFileOf(address)
	xUnlock(tls, address, lib.SQLITE_LOCK_NONE)
	f.unmap()
	_ = f.Close() // can't fail
	vfsFiles.remove(at[vfsHandle](address).id)
	return lib.SQLITE_OK
}

func xRead(tls *libc.TLS, address, to uintptr, n int32, off int64) int32 {
	f := vfsFileOf(address)
	b := bytesAt(to, n)
	got, err := f.ReadAt(b, off)
	switch {
	case err == nil:
		return lib.SQLITE_OK
	case err == io.EOF:
		f.lastErrno = 0
		clear(b[got:])
		return lib.SQLITE_IOERR_SHORT_READ
	}
	switch f.recordErrno(tls, err) {
	case syscall.EIO, syscall.ENXIO, syscall.ERANGE:
		return lib.SQLITE_IOERR_CORRUPTFS // a statement reports this as SQLITE_CORRUPT
	}
	return lib.SQLITE_IOERR_READ
}

func xWrite(tls *libc.TLS, address, from uintptr, n int32, off int64) int32 {
	f := vfsFileOf(address)
	_, err := f.WriteAt(bytesAt(from, n), off)
	if err != nil && f.recordErrno(tls, err) == syscall.ENOSPC {
		f.lastErrno = 0
		return lib.SQLITE_FULL
	}
	return f.resultCode(tls, err, lib.SQLITE_IOERR_WRITE)
}

func xTruncate(tls *libc.TLS, address uintptr, size int64) int32 {
	f := vfsFileOf(address)
	return f.resultCode(tls, f.truncate(size), lib.SQLITE_IOERR_TRUNCATE)
}

func xSync(tls *libc.TLS, address uintptr, _ int32) int32 {
	f := vfsFileOf(address)
	if err := f.Sync(); err != nil {
		return f.resultCode(tls, err, lib.SQLITE_IOERR_FSYNC)
	}
	if f.needsDirSync {
		_ = f.proc.Sync(filepath.Dir(f.path)) // SQLite's Unix VFS also ignores this error
		f.needsDirSync = false
	}
	return lib.SQLITE_OK
}

func xFileSize(tls *libc.TLS, address, out uintptr) int32 {
	f := vfsFileOf(address)
	size, err := f.size()
	if err == nil {
		*at[int64](out) = size
	}
	return f.resultCode(tls, err, lib.SQLITE_IOERR_FSTAT)
}

// xFileControl reports the last errno, and that no part of the file is memory-mapped.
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
