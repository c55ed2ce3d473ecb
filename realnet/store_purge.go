package realnet

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"

	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// purger physically removes erased data from this server's store and search index when the replica requests it: see
// core/replica/erase_purge.go. It has one worker goroutine.
type purger struct {
	server    *Server
	worker    *storeWorkers
	ctx       context.Context // cancelled by close or by Server.Abort
	cancel    context.CancelFunc
	lastError string // empty if the last purge succeeded; used only by the worker
}

// purgeableStore is a store that can physically remove erased data. The method isn't part of store.Store, because adding
// it would break third-party stores.
type purgeableStore interface {
	Purge(ctx context.Context, through raft.Index) error
}

var errCannotPurge = errors.New("this server's store has no method Purge, so erased texts may stay in its files")

func newPurger(s *Server) *purger {
	p := &purger{server: s, worker: newStoreWorkers(s, 1)}
	p.ctx, p.cancel = context.WithCancel(s.aborted)
	return p
}

func (p *purger) handOut(o *replica.Output) {
	if o.Purge != nil {
		through := o.Purge.Through
		p.worker.put(func() (replica.Input, *replica.Stop) { return p.purge(through), nil })
	}
}

// purge runs one purge and returns the result for the replica. A failure never stops the server directly. If the
// database itself has failed, the store rejects all further operations, and the next save or read stops the server.
func (p *purger) purge(through raft.Index) replica.Input {
	err := errCannotPurge
	if store, ok := p.server.store.(purgeableStore); ok {
		err = store.Purge(p.ctx, through)
	}
	err = errors.Join(err, p.server.index.Purge(p.ctx, through))
	if p.ctx.Err() != nil { // the purge is repeated after the next start
		return nil
	}
	why := ""
	if err != nil {
		why = strings.ToValidUTF8(strings.ReplaceAll(err.Error(), "\n", "; "), "?")
	}
	p.logResult(through, why)
	return replica.Purged{Through: through, Why: why}
}

// logResult logs a failure when it first occurs, and logs the first success after it.
func (p *purger) logResult(through raft.Index, why string) {
	switch {
	case why == p.lastError:
	case why != "":
		p.server.log.Warn("cannot purge erased data from this server's files yet; will retry", "reason", why)
	default:
		p.server.log.Info("purged erased data from this server's files", "index", through)
	}
	p.lastError = why
}

// close cancels any running purge and waits for the worker to exit.
func (p *purger) close() {
	p.cancel()
	p.worker.close()
}

// oldCopies tracks the copies of the data that purges don't reach: those that a recovery or an upgrade has kept, and the
// directories of removed servers.
type oldCopies struct{ latest atomic.Pointer[oldCopyList] }

// oldCopyList is the result of one scan of the data directory. It is immutable.
type oldCopyList struct {
	directories    []serverdir.OldDirectory
	deletedServers []raft.ID
}

func (o *oldCopies) describeOldCopies(e *wire.ErasureStatus, removed []raft.ID) {
	copies := o.latest.Load()
	if copies == nil {
		return
	}
	e.BeforeRecover = len(copies.directories) > 0
	for _, d := range copies.directories {
		path := strings.ToValidUTF8(d.Path, "?") // protobuf can't encode invalid UTF-8
		e.OldDirectories = append(e.OldDirectories, &wire.OldDirectory{Path: path, Expires: d.Expires})
	}
	for _, id := range removed {
		e.RemovedServers = append(e.RemovedServers, uint64(id))
	}
	for _, id := range copies.deletedServers {
		e.DeletedServers = append(e.DeletedServers, uint64(id))
	}
}

// watchLeftovers periodically removes the files of an interrupted recovery, and scans dir for old copies. It runs
// until ctx is done.
func (o *oldCopies) watchLeftovers(ctx context.Context, dir string, log *slog.Logger) {
	failed := false
	for {
		err := serverdir.RemoveAbandonedRecovery(dir)
		if err != nil && !failed {
			log.Warn("cannot remove the files of an interrupted recovery, which may contain erased messages. Delete that folder",
				"err", err)
		}
		failed = err != nil
		if directories, err := serverdir.OldDirectories(dir); err == nil {
			deleted, _ := serverdir.ReadDeletedServers(dir) // after an error, the status asks for those confirmations again
			o.latest.Store(&oldCopyList{directories, deleted})
		}
		if !rest(ctx, lookEvery) {
			return
		}
	}
}
