package realnet

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/realnet/internal/filelock"
)

// A recovery (ReplaceHome) leaves copies of the data in the server's directory, where purges don't reach them. The copy
// that it keeps deliberately may be the only one of some messages, so the server only reports it in its status and
// leaves deletion to the operator. The files of an interrupted recovery are removed automatically.

// watchLeftovers periodically removes the files of an interrupted recovery, and records in s.beforeRecover whether a
// kept copy exists. It runs until ctx is done.
func (s *Server) watchLeftovers(ctx context.Context) {
	failed := false
	for {
		err := removeAbandonedRecovery(s.cfg.Dir)
		if err != nil && !failed {
			s.log.Warn("cannot remove what an interrupted recovery has left, which may hold erased messages. Delete that folder",
				"err", err)
		}
		failed = err != nil
		if entries, err := os.ReadDir(s.cfg.Dir); err == nil {
			s.beforeRecover.Store(slices.ContainsFunc(entries, func(e os.DirEntry) bool {
				return strings.HasPrefix(e.Name(), oldFilesPrefix)
			}))
		}
		if !rest(ctx, lookEvery) {
			return
		}
	}
}

// removeAbandonedRecovery removes the work directory of a ReplaceHome that was killed before it moved any file. The
// next ReplaceHome would remove it too.
func removeAbandonedRecovery(dir string) error {
	if isMissing(dir, recoveryWorkDirName) {
		return nil
	}
	lock, err := filelock.LockDir(dir)
	if err != nil { // a recovery is in progress
		return nil
	}
	defer lock.Close()
	if halfReplaced(dir) {
		return nil
	}
	return os.RemoveAll(filepath.Join(dir, recoveryWorkDirName))
}
