package realnet

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/realnet/internal/filelock"
)

// A recovery leaves copies of the data in a server's directory, and no purge reaches them. The copy that it keeps on
// purpose may be the only one of some messages, so it is the operator's to delete, and the status names it. What an
// interrupted one has left is removed.

// watchLeftovers ends with ctx.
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
				return strings.HasPrefix(e.Name(), keptPrefix)
			}))
		}
		if !rest(ctx, lookEvery) {
			return
		}
	}
}

// removeAbandonedRecovery removes the work of a ReplaceHome that was killed before it moved a file. The
// next one would do the same.
func removeAbandonedRecovery(dir string) error {
	if lacks(dir, replacingName) {
		return nil
	}
	lock, err := filelock.LockDir(dir)
	if err != nil { // one is at work
		return nil
	}
	defer lock.Close()
	if halfReplaced(dir) {
		return nil
	}
	return os.RemoveAll(filepath.Join(dir, replacingName))
}
