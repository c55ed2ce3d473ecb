//go:build unix

package storage

import (
	"errors"
	"math"
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

// A restore says before it copies anything that the files do not fit, and what to do.
func TestRestoreRefusesFilesThatDoNotFit(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "n1")
	b := &backup.Backup{}
	b.Files = []chat.File{{ID: 1, Size: math.MaxInt64 / 2, State: chat.FileStored}}
	_, err := restoreWithFiles(t.Context(), b, dir, serverdir.Home{}, new(fileSources), true)
	if exit, is := errors.AsType[*cli.Error](err); !is || exit.Code != cli.ExitDisk ||
		!strings.Contains(exit.Hint, "--without-files") || cli.Exists(filepath.Dir(dir), "") {
		t.Errorf("it ends with %v", err)
	}
}
