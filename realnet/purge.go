package realnet

import (
	"context"
	"errors"
	"strings"

	"parley/core/raft"
	"parley/core/replica"
)

// purger removes what was erased from this server's files, whenever the replica asks: see core/replica/purge.go. It has
// one goroutine.
type purger struct {
	server  *Server
	worker  *storeWorkers
	ctx     context.Context // ends with the loop
	cancel  context.CancelFunc
	failure string // the worker's: why the last purge has failed; empty: it has not
}

// purgeable is a store that can forget. replica.Store has no such method, because programs may have
// stores of their own.
type purgeable interface {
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

// purge never ends the server. If the database itself has failed, the store is poisoned, and the next
// save or read does.
func (p *purger) purge(through raft.Index) replica.Input {
	err := errCannotPurge
	if store, ok := p.server.store.(purgeable); ok {
		err = store.Purge(p.ctx, through)
	}
	err = errors.Join(err, p.server.index.Purge(p.ctx, through))
	if p.ctx.Err() != nil { // the next start purges again
		return nil
	}
	why := ""
	if err != nil {
		why = strings.ToValidUTF8(strings.ReplaceAll(err.Error(), "\n", "; "), "?")
	}
	p.report(through, why)
	return replica.Purged{Through: through, Why: why}
}

// report logs a failure once, and its end.
func (p *purger) report(through raft.Index, why string) {
	switch {
	case why == p.failure:
	case why != "":
		p.server.log.Warn("erased data is still in this server's files; removing it is tried again", "reason", why)
	default:
		p.server.log.Info("erased data is removed from this server's files", "index", through)
	}
	p.failure = why
}

// close ends a purge that is under way, and waits for that.
func (p *purger) close() {
	p.cancel()
	p.worker.close()
}
