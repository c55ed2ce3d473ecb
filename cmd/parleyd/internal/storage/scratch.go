package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/localdisk"
	"parley/internal/sys/disk"
	"parley/internal/terminal/shell"
	"parley/realnet"
	"parley/realnet/progress"
	"parley/realnet/serverdir"
)

// Some commands need temporary space, for example for a second store. Each uses its own scratch directory, which is
// removed on every exit path. That includes SIGTERM and Ctrl+C, which cancel the context, and a closed output pipe. The
// directory is locked while it is in use, so that the next command can remove what a crash has left.

// ScratchFlag adds --scratch, which selects the directory for temporary data. multiple is the space needed
// relative to the server's data, such as "twice", and usual describes the default directory.
func ScratchFlag(cmd *cobra.Command, to *string, multiple, usual string) {
	cmd.Flags().StringVar(to, "scratch", "",
		"temporary `DIR`, with space for about "+multiple+" the server's data (default: "+usual+")")
}

// ScratchRemedy is the hint shown when the default location for temporary data is unusable.
const ScratchRemedy = "choose another directory with --scratch DIR"

const scratchPrefix = ".parley-scratch-"

// InScratch creates a temporary directory in the first usable one of places, calls do with it and removes it. If none
// is usable, the error includes hint.
func InScratch(ctx context.Context, hint string, places []string, do func(dir string) error) (err error) {
	cli.OutliveBrokenPipes()
	var dir string
	var unlock func()
	for _, place := range places {
		removeAbandonedScratch(place)
		if dir, unlock, err = createScratch(place); err == nil {
			break
		}
	}
	if err != nil {
		return cli.Misconfigured(fmt.Errorf("create a directory for temporary data: %w", err), hint)
	}
	defer unlock()
	defer func() {
		if left := os.RemoveAll(dir); left != nil {
			err = errors.Join(err, fmt.Errorf("temporary data is left in %s: %w", dir, left))
		}
	}()
	err = do(dir)
	if err != nil && ctx.Err() != nil {
		return errors.New("interrupted; nothing was written, and the temporary data was removed")
	}
	return err
}

// ownScratchPrefix starts the names of this machine's scratch directories. Machines can share a backup folder without
// seeing each other's locks.
func ownScratchPrefix() string {
	name, _ := os.Hostname() // on error, the name is empty
	return fmt.Sprintf("%s%08x-", scratchPrefix, crc32.ChecksumIEEE([]byte(name)))
}

// createScratch creates and locks a scratch directory. On a file system that doesn't support locks, the directory is
// still safe, because other commands remove only directories that they can lock.
func createScratch(place string) (dir string, unlock func(), err error) {
	for {
		if dir, err = os.MkdirTemp(place, ownScratchPrefix()); err != nil {
			return "", nil, err
		}
		unlock, isLocked, err := lockScratch(dir)
		if (isLocked || err != nil) && cli.Exists(dir, ".") {
			return dir, unlock, nil
		}
		unlock() // another command mistook the new directory for an abandoned one
	}
}

func lockScratch(dir string) (unlock func(), isLocked bool, err error) {
	f, err := os.Open(dir)
	if err != nil {
		return func() {}, false, err
	}
	held, isLocked, err := disk.LockFile(f)
	if !isLocked {
		return func() {}, false, err
	}
	return func() { _ = held.Close() }, true, nil
}

// abandonedAfter is the age at which a scratch directory of another machine or an earlier version is removed.
const abandonedAfter = 7 * 24 * time.Hour

// removeAbandonedScratch removes the scratch directories that no command uses, because they contain decrypted data.
func removeAbandonedScratch(place string) {
	entries, _ := os.ReadDir(place) // creating the new directory reports any problem
	for _, e := range entries {
		if !e.IsDir() || !strings.HasPrefix(e.Name(), scratchPrefix) {
			continue
		}
		info, err := e.Info()
		if err != nil || (!strings.HasPrefix(e.Name(), ownScratchPrefix()) && time.Since(info.ModTime()) < abandonedAfter) {
			continue
		}
		dir := filepath.Join(place, e.Name())
		unlock, isLocked, _ := lockScratch(dir)
		if isLocked {
			_ = os.RemoveAll(dir) // it may belong to another user
		}
		unlock()
	}
}

// emptyStoreBytes is the space that creating even an empty store takes: pages for each table, plus their WAL.
const emptyStoreBytes = 1 << 20

// roomToRestore returns the disk space needed to build a store from a snapshot of the given size.
func roomToRestore(snapshot int64) int64 { return emptyStoreBytes + 4*snapshot }

// RoomForCopies returns the disk space needed for n copies of the data directory's store.
func RoomForCopies(data string, n int64) int64 {
	return emptyStoreBytes + n*localdisk.DirSize(filepath.Join(data, "store"))
}

// scratchError converts a disk-full error into one that names dir and the space required. need is the total that the
// command uses there, or 0 if unknown. Other errors are returned unchanged.
func scratchError(err error, dir string, need int64) error {
	if errors.As(err, new(*cli.Error)) || !serverdir.DiskFull(err) {
		return err
	}
	free, _ := realnet.FreeSpace(dir)
	// A scratch directory will have been removed by the time the error is shown, so report its parent.
	if strings.HasPrefix(filepath.Base(dir), scratchPrefix) {
		free += localdisk.DirSize(dir)
		dir = filepath.Dir(dir)
	}
	amounts := fmt.Sprintf("about %s are needed, and %s are free", cli.Size(need).Rounded(), cli.Size(free).Rounded())
	if need <= free {
		amounts = fmt.Sprintf("more than the free %s are needed, or a quota or the inodes have run out",
			cli.Size(free).Rounded())
	}
	return cli.Fail(cli.ExitDisk, fmt.Errorf("not enough disk space for temporary data in %s: %s: %w", dir, amounts, err),
		"free up disk space, or choose another directory with --scratch DIR")
}

// FolderFor returns the parent directory of a file that is about to be created, and checks that it exists.
func FolderFor(file string) (string, error) {
	dir := filepath.Dir(file)
	switch info, err := os.Stat(dir); {
	case errors.Is(err, os.ErrNotExist):
		return "", cli.Misconfigured(fmt.Errorf("cannot write %s: the directory %s doesn't exist", file, dir),
			"create it first:  mkdir -p "+shell.Path(dir))
	case err != nil:
		return "", cli.Misconfigured(fmt.Errorf("write %s: %w", file, err), "")
	case !info.IsDir():
		return "", cli.Misconfigured(fmt.Errorf("write %s: %s is a file, not a directory", file, dir),
			"choose another place")
	}
	return dir, nil
}

// Interruptible returns a reader that fails once ctx is done, and adds the bytes read to the progress line in ctx.
func Interruptible(ctx context.Context, r io.ReaderAt) io.ReaderAt {
	return interruptibleReader{ctx, r}
}

type interruptibleReader struct {
	ctx context.Context
	io.ReaderAt
}

func (r interruptibleReader) ReadAt(b []byte, at int64) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	progress.From(r.ctx).Add(int64(len(b)))
	return r.ReaderAt.ReadAt(b, at)
}

// TempDir returns chosen, or the system's temporary directory if chosen is empty.
func TempDir(chosen string) string { return cmp.Or(chosen, os.TempDir()) }
