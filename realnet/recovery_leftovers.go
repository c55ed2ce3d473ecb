package realnet

import (
	"context"
	"strings"

	"parley/core/raft"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// oldCopies is what the data directory says about the copies that purges don't reach. It is immutable.
type oldCopies struct {
	directories    []serverdir.OldDirectory
	deletedServers []raft.ID
}

func (s *Server) describeOldCopies(e *wire.ErasureStatus) {
	copies := s.oldCopies.Load()
	if copies == nil {
		return
	}
	e.BeforeRecover = len(copies.directories) > 0
	for _, d := range copies.directories {
		path := strings.ToValidUTF8(d.Path, "?") // protobuf can't encode invalid UTF-8
		e.OldDirectories = append(e.OldDirectories, &wire.OldDirectory{Path: path, Expires: d.Expires})
	}
	for _, id := range s.home.RemovedIn(s.roster.now()) {
		e.RemovedServers = append(e.RemovedServers, uint64(id))
	}
	for _, id := range copies.deletedServers {
		e.DeletedServers = append(e.DeletedServers, uint64(id))
	}
}

// watchLeftovers periodically removes the files of an interrupted recovery, and updates s.oldCopies. It runs until ctx
// is done.
func (s *Server) watchLeftovers(ctx context.Context) {
	failed := false
	for {
		err := serverdir.RemoveAbandonedRecovery(s.cfg.Dir)
		if err != nil && !failed {
			s.log.Warn("cannot remove the files of an interrupted recovery, which may contain erased messages. Delete that folder",
				"err", err)
		}
		failed = err != nil
		if directories, err := serverdir.OldDirectories(s.cfg.Dir); err == nil {
			deleted, _ := serverdir.ReadDeletedServers(s.cfg.Dir) // without the list, status names those servers again
			s.oldCopies.Store(&oldCopies{directories, deleted})
		}
		if !rest(ctx, lookEvery) {
			return
		}
	}
}
