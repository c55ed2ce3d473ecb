package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/shell"
	"parley/cmd/parleyd/internal/cli"
	"parley/realnet"
	"parley/realnet/progress"
)

// Some commands need room for data that is of no use once they end: another store, say. It lies in a directory of its
// own, which is removed on every way out: SIGTERM and Ctrl+C end the context, and with it the work.

// ScratchFlag declares --scratch, which chooses the place for temporary data.
func ScratchFlag(cmd *cobra.Command, to *string, usual string) {
	cmd.Flags().StringVar(to, "scratch", "",
		"temporary `DIR`, with space for about twice the server's data (default: "+usual+")")
}

// ScratchRemedy is the hint for temporary data that cannot go to its usual place.
const ScratchRemedy = "--scratch DIR takes another place"

const scratchPrefix = ".parley-scratch-"

// InScratch has do work in a new directory, in the first of places that takes one. If none does, hint says what helps.
func InScratch(ctx context.Context, hint string, places []string, do func(dir string) error) (err error) {
	var dir string
	for _, place := range places {
		if dir, err = os.MkdirTemp(place, scratchPrefix); err == nil {
			break
		}
	}
	if err != nil {
		return cli.Misconfigured(fmt.Errorf("make a directory for temporary data: %w", err), hint)
	}
	defer func() {
		if left := os.RemoveAll(dir); left != nil {
			err = errors.Join(err, fmt.Errorf("temporary data is left in %s: %w", dir, left))
		}
	}()
	err = do(dir)
	if err != nil && ctx.Err() != nil {
		return errors.New("interrupted: nothing was written, and temporary data is removed")
	}
	return err
}

// emptyStoreRoom is what a store takes while it is made, however few rows it has: pages for each table, and their WAL.
const emptyStoreRoom = 1 << 20

// roomToRestore is the room for a store that is made from a snapshot of so many bytes.
func roomToRestore(snapshot int64) int64 { return emptyStoreRoom + 4*snapshot }

// RoomForCopies is the room for n copies of the store of the server in data.
func RoomForCopies(data string, n int64) int64 {
	return emptyStoreRoom + n*DirSize(filepath.Join(data, "store"))
}

// scratchError names the directory that has no room for temporary data. need is all that the command
// takes there; 0: not known.
func scratchError(err error, dir string, need int64) error {
	if errors.As(err, new(*cli.Error)) || !realnet.DiskFull(err) {
		return err
	}
	free, _ := realnet.FreeSpace(dir)
	if strings.HasPrefix(filepath.Base(dir), scratchPrefix) { // it is gone when people read this
		free += DirSize(dir)
		dir = filepath.Dir(dir)
	}
	amounts := fmt.Sprintf("about %s are needed, and %s are free", cli.Size(need).Rounded(), cli.Size(free).Rounded())
	if need <= free {
		amounts = fmt.Sprintf("more than the free %s are needed, or a quota or the inodes have run out",
			cli.Size(free).Rounded())
	}
	return cli.Fail(cli.ExitDisk, fmt.Errorf("no room for temporary data in %s: %s: %w", dir, amounts, err),
		"make room there, or choose another place: --scratch DIR")
}

// FolderFor gives the directory of a file that is to be made there.
func FolderFor(file string) (string, error) {
	dir := filepath.Dir(file)
	switch info, err := os.Stat(dir); {
	case errors.Is(err, os.ErrNotExist):
		return "", cli.Misconfigured(fmt.Errorf("write %s: there is no directory %s", file, dir),
			"make it first:  mkdir -p "+shell.Path(dir))
	case err != nil:
		return "", cli.Misconfigured(fmt.Errorf("write %s: %w", file, err), "")
	case !info.IsDir():
		return "", cli.Misconfigured(fmt.Errorf("write %s: %s is a file, not a directory", file, dir),
			"choose another place")
	}
	return dir, nil
}

// Interruptible returns a reader that fails once ctx has ended, and counts what is read as the progress of ctx.
func Interruptible(ctx context.Context, r io.ReaderAt) io.ReaderAt { return interruptible{ctx, r} }

type interruptible struct {
	ctx context.Context
	io.ReaderAt
}

func (r interruptible) ReadAt(b []byte, at int64) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	progress.From(r.ctx).Add(int64(len(b)))
	return r.ReaderAt.ReadAt(b, at)
}

// TempDir is where temporary data goes if nobody says anything else.
func TempDir(chosen string) string { return cmp.Or(chosen, os.TempDir()) }
