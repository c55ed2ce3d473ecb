package sqlite

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"parley/internal/sys/disk"
	"parley/realnet/progress"
)

// Copy copies the store in dir into the new directory to, where it can be inspected or opened. It neither changes dir
// nor needs write permission there. It fails if the store is in use.
func Copy(ctx context.Context, dir, to string) error {
	defer progress.From(ctx).Poll("copying the store", DatabaseSize(dir), progress.Bytes, func() int64 {
		return DatabaseSize(to)
	})()
	if err := copyStore(ctx, dir, to); err != nil {
		return fmt.Errorf("cannot read the database in %q: %w", dir, err)
	}
	return nil
}

func copyStore(ctx context.Context, dir, to string) (err error) {
	s := &Store{disk: disk.System{}, dir: dir, path: filepath.Join(dir, databaseName)}
	if err := findStore(s.disk, dir); err != nil {
		return err
	}
	lock, err := lockStoreDir(dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := s.rereadIfSuspect(); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err == nil {
		err = os.Mkdir(to, 0o700)
	}
	for _, e := range entries {
		// Skip the shared-memory index, which SQLite recreates.
		if shared := strings.HasSuffix(e.Name(), "-shm"); err == nil && e.Type().IsRegular() && !shared {
			err = copyFile(ctx, filepath.Join(dir, e.Name()), filepath.Join(to, e.Name()))
		}
	}
	return err
}

// lockStoreDir prevents a server from starting in dir until the result is closed. It needs no write permission.
func lockStoreDir(dir string) (io.Closer, error) {
	lock, err := os.Open(filepath.Join(dir, lockName))
	if err != nil {
		return nil, err
	}
	held, free, err := disk.LockFile(lock)
	if err == nil && !free {
		err = inUse(dir)
	}
	return held, err
}

// copyFile copies a file in chunks, checking ctx between them. The kernel does the copying where the system supports
// that.
func copyFile(ctx context.Context, from, to string) error {
	const part = 64 << 20
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	for err == nil {
		if err = ctx.Err(); err == nil {
			_, err = io.CopyN(target, source, part)
		}
	}
	if err == io.EOF {
		err = nil
	}
	return errors.Join(err, target.Close())
}
