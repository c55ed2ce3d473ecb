package sqlite

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"parley/internal/sys/disk"
	"parley/realnet/progress"
)

// ErrChanging means that the store was modified during every attempt to copy it.
var ErrChanging = errors.New("the store keeps changing")

// CopyRunning is like Copy, but for a store that another process has open. Instead of taking a lock, it reads all files
// a second time. If none has changed, the copy equals what a crash of that process would have left on disk.
func CopyRunning(ctx context.Context, dir, to string) (err error) {
	defer progress.From(ctx).Poll("copying the store", DatabaseSize(dir), progress.Bytes, func() int64 {
		return DatabaseSize(to)
	})()
	for range 3 {
		if err = copyUnchanged(ctx, dir, to); !errors.Is(err, ErrChanging) {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("cannot read the database in %q: %w", dir, err)
	}
	return nil
}

func copyUnchanged(ctx context.Context, dir, to string) error {
	if err := errors.Join(findStore(disk.System{}, dir), os.RemoveAll(to), os.Mkdir(to, 0o700)); err != nil {
		return err
	}
	copied, err := hashFiles(dir, func(name string) (string, error) {
		return filepath.Join(to, name), copyFile(ctx, filepath.Join(dir, name), filepath.Join(to, name))
	})
	if err != nil {
		return err
	}
	again, err := hashFiles(dir, func(name string) (string, error) { return filepath.Join(dir, name), ctx.Err() })
	if err == nil && !maps.Equal(copied, again) {
		err = ErrChanging
	}
	return err
}

// hashFiles returns the SHA-256 of each file of the store in dir, by name. path maps a name to the file to read.
func hashFiles(dir string, path func(name string) (string, error)) (map[string]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	sums := map[string]string{}
	for _, e := range entries {
		if !e.Type().IsRegular() || strings.HasSuffix(e.Name(), "-shm") { // SQLite recreates the -shm file
			continue
		}
		file, err := path(e.Name())
		if err == nil {
			sums[e.Name()], err = hashFile(file)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil, ErrChanging
		} else if err != nil {
			return nil, err
		}
	}
	return sums, nil
}

func hashFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, f)
	return string(sum.Sum(nil)), err
}
