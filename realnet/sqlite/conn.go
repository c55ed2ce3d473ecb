package sqlite

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"syscall"
	"unsafe"

	"modernc.org/libc"
	"modernc.org/sqlite"
	lib "modernc.org/sqlite/lib"

	"parley/core/row"
	"parley/internal/sys/disk"
	"parley/realnet/internal/shmguard"
)

// conn is one connection to a database, used by one goroutine at a time. It speaks with SQLite itself: the driver for
// database/sql wants every argument boxed, looks up its name, and copies it into memory of its own.
type conn struct {
	tls       *libc.TLS
	db        uintptr
	out       uintptr // where SQLite puts an address
	wiper     uintptr // its gapWiper; 0: it only reads
	walBuffer uintptr // 0 until its first commit
	stmts     map[string]*stmt
	verbs     map[*row.Table]*verbs
	known     *known
	shed      int64 // bytes that cold rows have lost by deletions and updates, for repack
	// The text of statements on ranges, of each alone and of several at once.
	ranges  map[rangeKind]string
	several map[*row.Table]string
	buf     []byte            // for the bytes of one row
	made    map[string]uint32 // the tables that it has seen: see lacks
	madeAt  int64             // the schema version at which it listed them
}

// uri is the name of a file with what SQLite must know to open it.
func uri(path, query string) string {
	return (&url.URL{Scheme: "file", Path: path, RawQuery: query}).String()
}

// How a database is opened.
const (
	making  = "rwc"
	writing = "rw"
	reading = "ro"

	readerWaitMs = 1000 // the writer never waits: a second one is an error
)

// setting is a pragma, and what it must say when it is read back.
type setting struct{ name, value, want string }

var (
	commonSettings = []setting{{"mmap_size", "0", "0"}, {"trusted_schema", "0", "0"}, {"cell_size_check", "1", "1"}}
	// A Mac's fsync leaves data in the drive's cache: there SQLite must be told to have that written, too.
	writerSettings = append([]setting{
		{"journal_mode", "wal", "wal"}, {"synchronous", "FULL", "2"}, {"wal_autocheckpoint", "0", "0"},
		{"fullfsync", "1", "1"}, {"checkpoint_fullfsync", "1", "1"},
		{"locking_mode", "normal", "normal"}, {"secure_delete", "1", "1"},
		{"cache_size", "-3072", "-3072"}, // KiB: the pages that one batch of rows changes
	}, commonSettings...)
	// Each save empties the caches of readers.
	readerSettings = append([]setting{{"cache_size", "-256", "-256"}}, commonSettings...)
)

// locksReady is whether SQLite locks files as we need. That holds for the whole process, and can be set only before
// the first connection of anybody: so it is set when the process begins.
var locksReady = prepareLocks()

func prepareLocks() error {
	_, err := sqlite.OFDLocking(true)
	if err != nil && !errors.Is(err, sqlite.ErrOFDLockingUnavailable) {
		return fmt.Errorf("switch to OFD locks: %w", err)
	}
	return nil
}

// at gives the thing in SQLite's memory at an address, bytesAt n bytes there.
func at[T any](address uintptr) *T            { return *(**T)(unsafe.Pointer(&address)) }
func bytesAt(address uintptr, n int32) []byte { return unsafe.Slice(at[byte](address), n) }

// connect opens the database at path, and reads back that it is as asked for.
func connect(d disk.Disk, path, mode string) (*conn, error) {
	if locksReady != nil {
		return nil, locksReady
	}
	c := &conn{tls: libc.NewTLS(), stmts: map[string]*stmt{}, verbs: map[*row.Table]*verbs{},
		known: newKnown(knownMost), ranges: map[rangeKind]string{}, several: map[*row.Table]string{}}
	query := "mode=" + mode
	if vfs := cmp.Or(d.VFS(), shmguard.VFS()); vfs != "" {
		query += "&vfs=" + vfs
	}
	err := c.open(uri(path, query))
	if err == nil && mode != reading {
		err = c.wipeGaps()
	}
	if err == nil {
		err = c.configure(mode)
	}
	if err == nil {
		err = c.checkMode(d, path, mode)
	}
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

func (c *conn) open(uri string) error {
	const flags = lib.SQLITE_OPEN_READWRITE | lib.SQLITE_OPEN_CREATE | lib.SQLITE_OPEN_URI | // of which mode takes some
		lib.SQLITE_OPEN_NOMUTEX | lib.SQLITE_OPEN_EXRESCODE
	name, err := libc.CString(uri)
	if err != nil {
		return err
	}
	defer libc.Xfree(c.tls, name)
	if c.out = libc.Xcalloc(c.tls, 1, 8); c.out == 0 {
		return errNoMemory
	}
	rc := lib.Xsqlite3_open_v2(c.tls, name, c.out, flags, 0)
	c.db = *at[uintptr](c.out) // often there even if that failed
	return c.fault(rc)
}

var errNoMemory error = &fault{code: lib.SQLITE_NOMEM, text: "no memory for SQLite"}

func (c *conn) configure(mode string) error {
	// Closing does nothing to the data that a crash would not do: a checkpoint there hides its errors. A database that is
	// being made is nobody's yet, and is to be one file.
	keepWAL := int32(1)
	if mode == making {
		keepWAL = 0
	}
	for _, o := range []struct{ option, to int32 }{
		{lib.SQLITE_DBCONFIG_DEFENSIVE, 1}, {lib.SQLITE_DBCONFIG_DQS_DDL, 0}, {lib.SQLITE_DBCONFIG_DQS_DML, 0},
		{lib.SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, keepWAL},
	} {
		args := libc.Xmalloc(c.tls, 16)
		if args == 0 {
			return errNoMemory
		}
		rc := lib.Xsqlite3_db_config(c.tls, c.db, o.option, libc.VaList(args, o.to, uintptr(0)))
		libc.Xfree(c.tls, args)
		if rc != lib.SQLITE_OK {
			return c.fault(rc)
		}
	}
	settings := writerSettings
	switch mode {
	case reading:
		settings = readerSettings
		lib.Xsqlite3_busy_timeout(c.tls, c.db, readerWaitMs)
	case making: // only before the first page is written can a database get a pointer map
		settings = append([]setting{{"auto_vacuum", "incremental", "2"}}, settings...)
	}
	for _, p := range settings {
		if err := c.exec("PRAGMA " + p.name + "=" + p.value); err != nil {
			return err
		}
		got, err := c.one("PRAGMA " + p.name)
		if err != nil {
			return err
		}
		if len(got) == 0 || fmt.Sprint(got[0]) != p.want {
			return fmt.Errorf("pragma %s is %v, want %q", p.name, got, p.want)
		}
	}
	return nil
}

// checkMode demands that what is to be written can be, and the other way round. SQLite opens for reading what it cannot open
// for writing, and does not say why: the system does.
func (c *conn) checkMode(d disk.Disk, path, mode string) error {
	main, err := libc.CString("main")
	if err != nil {
		return err
	}
	defer libc.Xfree(c.tls, main)
	switch ro := lib.Xsqlite3_db_readonly(c.tls, c.db, main) != 0; {
	case ro && mode != reading:
		f, err := d.Open(path, os.O_RDWR)
		if err == nil {
			err = errors.Join(syscall.EAGAIN, f.Close())
		}
		return fmt.Errorf("the database cannot be written: %w", err)
	case !ro && mode == reading:
		return errors.New("a reader's connection is not read-only")
	}
	return nil
}

// fault is what SQLite says by a code; nil, if all is well.
func (c *conn) fault(rc int32) error {
	if rc == lib.SQLITE_OK {
		return nil
	}
	text := libc.GoString(lib.Xsqlite3_errstr(c.tls, rc))
	if c.db != 0 {
		if more := libc.GoString(lib.Xsqlite3_errmsg(c.tls, c.db)); more != text {
			text += ": " + more
		}
	}
	f := &fault{code: rc, text: fmt.Sprintf("%s (%d)", text, rc)}
	if c.db != 0 && telling(rc) {
		if f.errno = syscall.Errno(lib.Xsqlite3_system_errno(c.tls, c.db)); f.errno != 0 {
			f.text += ": " + f.errno.Error()
		}
	}
	return f
}

// exec runs statements that are not worth keeping.
func (c *conn) exec(sql string) error {
	text, err := libc.CString(sql)
	if err != nil {
		return err
	}
	defer libc.Xfree(c.tls, text)
	if err := c.fault(lib.Xsqlite3_exec(c.tls, c.db, text, 0, 0, 0)); err != nil {
		return fmt.Errorf("%s: %w", firstWords(sql), err)
	}
	return nil
}

// one runs a query that is not worth keeping and gives its first row, or nil.
func (c *conn) one(sql string) (first []any, err error) {
	s, err := c.compile(sql, 0)
	if err != nil {
		return nil, err
	}
	defer s.close()
	return first, s.each(func(s *stmt) error {
		if first == nil {
			first = s.all()
		}
		return nil
	})
}

// number runs a query whose answer is one number.
func (c *conn) number(sql string, args ...int64) (n int64, err error) {
	s, err := c.prepare(sql)
	if err != nil {
		return 0, err
	}
	err = s.ints(args...).each(func(s *stmt) error {
		v, _ := s.column(0, row.Int)
		n = v.Int
		return nil
	})
	return n, err
}

// prepare gives the statement for sql, which it keeps.
func (c *conn) prepare(sql string) (*stmt, error) {
	if s, ok := c.stmts[sql]; ok {
		return s, nil
	}
	s, err := c.compile(sql, lib.SQLITE_PREPARE_PERSISTENT)
	if err == nil {
		c.stmts[sql] = s
	}
	return s, err
}

func (c *conn) compile(sql string, flags uint32) (*stmt, error) {
	text, err := libc.CString(sql)
	if err != nil {
		return nil, err
	}
	defer libc.Xfree(c.tls, text)
	if err := c.fault(lib.Xsqlite3_prepare_v3(c.tls, c.db, text, -1, flags, c.out, 0)); err != nil {
		return nil, fmt.Errorf("prepare %s: %w", firstWords(sql), err)
	}
	return &stmt{conn: c, sql: sql, address: *at[uintptr](c.out), want: int32(strings.Count(sql, "?"))}, nil
}

// run prepares sql, if that was not done before, and executes it.
func (c *conn) run(sql string, args ...int64) error {
	s, err := c.prepare(sql)
	if err != nil {
		return err
	}
	return s.ints(args...).exec()
}

func (c *conn) close() error {
	for _, s := range c.stmts {
		s.close()
	}
	var err error
	if c.db != 0 {
		err = c.fault(lib.Xsqlite3_close(c.tls, c.db))
	}
	if err == nil { // else the file is still open
		libc.Xfree(c.tls, c.wiper)
		libc.Xfree(c.tls, c.walBuffer)
	}
	libc.Xfree(c.tls, c.out)
	c.tls.Close()
	return err
}
