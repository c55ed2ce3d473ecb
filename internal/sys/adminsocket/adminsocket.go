// Package adminsocket provides the Unix socket in a server's data directory through which operator commands reach that
// server. Its functions use the network of the host in their context (see package host).
package adminsocket

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"parley/internal/sys/host"
)

// Name is the socket's file name in the data directory.
const Name = "admin.sock"

// maxSocketPath is a path length that fits in a Unix socket address on every supported system.
const maxSocketPath = 100

// withSocketPath calls use with a path to the socket in dir that is short enough for a socket address. The socket
// itself is always in dir, whose permissions protect it.
func withSocketPath(dir string, use func(path string) error) error {
	if path := filepath.Join(dir, Name); len(path) <= maxSocketPath {
		return use(path)
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	short := fmt.Sprintf("/proc/self/fd/%d", d.Fd())
	if _, err := os.Stat(short); err == nil {
		return use(filepath.Join(short, Name))
	}
	return withLinkTo(dir, use)
}

// withLinkTo implements withSocketPath with a temporary symbolic link, for systems without /proc.
func withLinkTo(dir string, use func(path string) error) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	private, err := os.MkdirTemp("", "parley")
	if err != nil {
		return err
	}
	defer os.RemoveAll(private)
	link := filepath.Join(private, "d")
	if err := os.Symlink(dir, link); err != nil {
		return err
	}
	return use(filepath.Join(link, Name))
}

// socketListener removes its socket by the full path on Close, because the short path is no longer valid by then.
type socketListener struct {
	*net.UnixListener
	path string
}

func (l socketListener) Close() error {
	if err := l.UnixListener.Close(); err != nil {
		return err
	}
	return os.Remove(l.path)
}

// Listen creates the socket in dir and listens on it. The caller must hold the store's lock.
func Listen(ctx context.Context, dir string) (net.Listener, error) {
	if n := host.From(ctx).Network; n != nil {
		return n.Listen(ctx, "unix", filepath.Join(dir, Name))
	}
	l := socketListener{path: filepath.Join(dir, Name)}
	// Remove a socket left by an earlier process. The store's lock guarantees that no other server is using it.
	if err := os.Remove(l.path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	err := withSocketPath(dir, func(path string) (err error) {
		l.UnixListener, err = net.ListenUnix("unix", &net.UnixAddr{Name: path})
		return err
	})
	if err != nil {
		return nil, err
	}
	l.SetUnlinkOnClose(false)
	if err := os.Chmod(l.path, 0o600); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// IsOpen reports whether a server is listening on the socket in dir, even if that server is frozen. Cancelling ctx does
// not affect the result.
func IsOpen(ctx context.Context, dir string) bool {
	probe, err := Dial(context.WithoutCancel(ctx), dir)
	if err == nil {
		_ = probe.Close() // nothing was written
	}
	return err == nil
}

// Dial connects to the socket in dir.
func Dial(ctx context.Context, dir string) (conn net.Conn, err error) {
	if n := host.From(ctx).Network; n != nil {
		return n.Dial(ctx, "unix", filepath.Join(dir, Name), 0)
	}
	err = withSocketPath(dir, func(path string) error {
		conn, err = new(net.Dialer).DialContext(ctx, "unix", path)
		return err
	})
	return conn, err
}
