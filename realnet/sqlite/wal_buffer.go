package sqlite

import (
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// SQLite writes each WAL frame with two system calls, one for its header and one for its page. For a Save, these calls
// use more CPU time than the sync. This file therefore coalesces contiguous WAL writes while a Save commits. The buffer
// is flushed before the WAL is read or synced. This requires synchronous=FULL, under which readers see new frames only
// after that sync.

// walBuffer is a write buffer for the WAL. It replaces the file's sqlite3_io_methods with a copy that overrides xWrite,
// xRead and xSync. It is allocated in SQLite's memory, outside the Go heap.
type walBuffer struct {
	// methods must be the first field, so that the file's pointer to it also points to the walBuffer.
	methods  lib.Tsqlite3_io_methods
	original uintptr // the file's original method table
	offset   int64   // file offset of the buffered data
	n        int32
	data     [124 << 10]byte // SQLite writes less than 128 KiB at once
}

// commit commits the open transaction, coalescing its WAL writes into fewer system calls.
func (c *conn) commit() error { return c.joiningWrites(func() error { return c.run("COMMIT") }) }

// joiningWrites calls work, which is part of the open transaction, with its WAL writes coalesced by a walBuffer.
func (c *conn) joiningWrites(work func() error) error {
	if c.walBuffer == 0 {
		if c.walBuffer = libc.Xcalloc(c.tls, 1, libc.Tsize_t(unsafe.Sizeof(walBuffer{}))); c.walBuffer == 0 {
			return errNoMemory
		}
	}
	if err := c.fault(lib.Xsqlite3_file_control(c.tls, c.db, 0, lib.SQLITE_FCNTL_JOURNAL_POINTER, c.out)); err != nil {
		return err
	}
	address := *at[uintptr](c.out)
	file := at[lib.Tsqlite3_file](address)
	b := at[walBuffer](c.walBuffer)
	b.methods = *at[lib.Tsqlite3_io_methods](file.FpMethods)
	b.original = file.FpMethods
	b.n = 0
	*methodPointer[writeMethod](&b.methods.FxWrite) = writeBuffered
	*methodPointer[writeMethod](&b.methods.FxRead) = flushAndRead
	*methodPointer[syncMethod](&b.methods.FxSync) = flushAndSync
	file.FpMethods = c.walBuffer
	defer func() { file.FpMethods = b.original }()
	if err := work(); err != nil {
		return err
	}
	// With synchronous=FULL, a commit has already flushed the buffer.
	return c.fault(flushWAL(c.tls, address))
}

type syncMethod = func(tls *libc.TLS, file uintptr, flags int32) int32

// methodPointer casts an entry of a method table to a pointer to its function type.
func methodPointer[F any](entry *uintptr) *F { return (*F)(unsafe.Pointer(entry)) }

func bufferOf(file uintptr) (*walBuffer, *lib.Tsqlite3_io_methods) {
	b := at[walBuffer](at[lib.Tsqlite3_file](file).FpMethods)
	return b, at[lib.Tsqlite3_io_methods](b.original)
}

func writeBuffered(tls *libc.TLS, file, from uintptr, n int32, offset int64) int32 {
	b, _ := bufferOf(file)
	if offset != b.offset+int64(b.n) || int(b.n+n) > len(b.data) {
		if rc := flushWAL(tls, file); rc != lib.SQLITE_OK {
			return rc
		}
		b.offset = offset
	}
	b.n += int32(copy(b.data[b.n:b.n+n], bytesAt(from, n))) // no page is larger than 64 KiB
	return lib.SQLITE_OK
}

func flushWAL(tls *libc.TLS, file uintptr) int32 {
	b, plain := bufferOf(file)
	offset := b.offset
	n := b.n
	b.offset = offset + int64(n)
	b.n = 0
	if n == 0 {
		return lib.SQLITE_OK
	}
	return (*methodPointer[writeMethod](&plain.FxWrite))(tls, file, uintptr(unsafe.Pointer(&b.data)), n, offset)
}

func flushAndRead(tls *libc.TLS, file, to uintptr, n int32, offset int64) int32 {
	if rc := flushWAL(tls, file); rc != lib.SQLITE_OK {
		return rc
	}
	_, plain := bufferOf(file)
	return (*methodPointer[writeMethod](&plain.FxRead))(tls, file, to, n, offset)
}

func flushAndSync(tls *libc.TLS, file uintptr, flags int32) int32 {
	if rc := flushWAL(tls, file); rc != lib.SQLITE_OK {
		return rc
	}
	_, plain := bufferOf(file)
	return (*methodPointer[syncMethod](&plain.FxSync))(tls, file, flags)
}
