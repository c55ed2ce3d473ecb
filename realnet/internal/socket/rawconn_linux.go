//go:build !race

package socket

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"
)

// rawConn is a TCP connection that reads and writes with raw system calls, which bypass Go's scheduler. That is safe
// because the socket is non-blocking. Ordinary system calls are expensive on a busy machine: the kernel often preempts
// a thread whose write has woken a reader, and the scheduler then moves that thread's goroutines to another thread.
type rawConn struct {
	net.Conn
	socket  syscall.RawConn
	readOp  rawOp
	writeOp rawOp
}

// rawOp is the state of the Read or Write in progress on a rawConn.
type rawOp struct {
	mu          sync.Mutex
	attempt     func(fd uintptr) (done bool) // created once, to avoid allocating a closure per call
	bytes       []byte
	count       int // bytes transferred so far
	errno       syscall.Errno
	nonBlocking bool // stop writing when the socket buffer is full
}

// Raw wraps a *net.TCPConn so that it uses raw system calls. It returns any other connection unchanged.
func Raw(conn net.Conn) net.Conn {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return conn
	}
	socket, err := tcp.SyscallConn()
	if err != nil {
		return conn
	}
	c := &rawConn{Conn: conn, socket: socket}
	c.readOp.attempt = c.readOp.read
	c.writeOp.attempt = c.writeOp.write
	return c
}

// SyscallConn implements syscall.Conn.
func (c *rawConn) SyscallConn() (syscall.RawConn, error) { return c.socket, nil }

func (c *rawConn) Read(b []byte) (int, error) {
	n, err := c.do("read", &c.readOp, c.socket.Read, b)
	if n == 0 && err == nil && len(b) > 0 {
		return 0, io.EOF
	}
	return n, err
}

func (c *rawConn) Write(b []byte) (int, error) { return c.do("write", &c.writeOp, c.socket.Write, b) }

// writeNonBlocking writes as much of b as the socket accepts without blocking, and returns the number of bytes written.
// It returns no error, because writing the remainder will hit the same error.
func writeNonBlocking(conn net.Conn, b []byte) int {
	c, ok := conn.(*rawConn)
	if !ok || !c.writeOp.mu.TryLock() {
		return 0
	}
	t := &c.writeOp
	defer t.mu.Unlock()
	t.bytes = b
	t.count = 0
	t.nonBlocking = true
	_ = c.socket.Write(t.attempt)
	t.bytes = nil
	t.nonBlocking = false
	return t.count
}

// do performs a read or write, using poll to retry whenever the socket is ready, until it completes. It returns the
// same errors as package net.
func (c *rawConn) do(op string, t *rawOp, poll func(func(uintptr) bool) error, b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.bytes = b
	t.count = 0
	t.errno = 0
	err := poll(t.attempt)
	t.bytes = nil
	if failed, ok := err.(*net.OpError); ok {
		failed.Op = op
	} else if t.errno != 0 {
		err = &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(),
			Err: os.NewSyscallError(op, t.errno)}
	}
	return t.count, err
}

func (t *rawOp) read(fd uintptr) (done bool) {
	if len(t.bytes) > 0 {
		t.call(syscall.SYS_READ, fd)
	}
	return t.errno != syscall.EAGAIN
}

func (t *rawOp) write(fd uintptr) (done bool) {
	for t.errno = 0; t.errno == 0 && t.count < len(t.bytes); {
		t.call(syscall.SYS_WRITE, fd)
	}
	return t.errno != syscall.EAGAIN || t.nonBlocking
}

// call makes one system call for the remaining bytes, retrying on EINTR.
func (t *rawOp) call(trap, fd uintptr) {
	for {
		n, _, errno := syscall.RawSyscall(trap, fd, uintptr(unsafe.Pointer(&t.bytes[t.count])),
			uintptr(len(t.bytes)-t.count))
		t.errno = errno
		if errno == 0 {
			t.count += int(n)
		}
		if errno != syscall.EINTR {
			return
		}
	}
}
