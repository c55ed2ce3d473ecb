package realnet

import (
	"errors"
	"sync"

	"parley/core/replica"
	"parley/core/store"
)

// porter is what carries snapshots between the machine and the store: one goroutine writes those that this
// server makes, another moves pieces, and a third scrubs. None keeps rows from being read, or saves from being made.
type porter struct {
	server    *Server
	makers    *storeWorkers
	movers    *storeWorkers
	scrubbers *storeWorkers

	mu     sync.Mutex // of spools: the loop drops what the goroutines made
	spools map[uint64]store.Spool
}

func newPorter(s *Server) *porter {
	return &porter{server: s, makers: newStoreWorkers(s, 1), movers: newStoreWorkers(s, 1), scrubbers: newStoreWorkers(s, 1),
		spools: map[uint64]store.Spool{}}
}

// handOut begins what a step asks for.
func (p *porter) handOut(o *replica.Output) {
	if n := o.Scrub; n > 0 { // now and then that reads as much as an export
		p.scrubbers.put(func() (replica.Input, *replica.Stop) { return replica.ScrubAnswer(p.server.store.Scrub(n)) })
	}
	for _, id := range o.Exports {
		p.makers.put(func() (replica.Input, *replica.Stop) { return p.export(id) })
	}
	for _, l := range o.Loads {
		p.movers.put(func() (replica.Input, *replica.Stop) { return p.load(l) })
	}
	for _, id := range o.Drops {
		p.makers.put(func() (replica.Input, *replica.Stop) { return nil, p.drop(id) })
	}
	for _, s := range o.Stages {
		p.movers.put(func() (replica.Input, *replica.Stop) { return p.stage(&s) })
	}
}

func (p *porter) export(id uint64) (replica.Input, *replica.Stop) {
	spool, err := p.server.store.Export()
	if err == nil {
		p.mu.Lock()
		p.spools[id] = spool
		p.mu.Unlock()
	}
	p.complain("cannot create a snapshot", err)
	return replica.ExportAnswer(id, spool, err)
}

func (p *porter) load(l replica.Load) (replica.Input, *replica.Stop) {
	p.mu.Lock()
	spool := p.spools[l.Spool]
	p.mu.Unlock()
	data, err := spool.Load(l.Offset, l.Size)
	p.complain("cannot read a snapshot", err)
	return replica.LoadAnswer(l, data, err)
}

func (p *porter) stage(s *replica.Stage) (replica.Input, *replica.Stop) {
	next, err := p.server.store.Stage(s.Snapshot, s.Offset, s.Data)
	p.complain("cannot store an incoming snapshot", err)
	return replica.StageAnswer(s, next, err)
}

func (p *porter) drop(id uint64) *replica.Stop {
	p.mu.Lock()
	spool := p.spools[id]
	delete(p.spools, id)
	p.mu.Unlock()
	p.complain("cannot remove a snapshot", spool.Close())
	return nil
}

// complain tells an operator of what is tried again by itself.
func (p *porter) complain(what string, err error) {
	if errors.As(err, new(*store.BadStage)) {
		p.server.log.Warn(what, "why", err)
	}
}

// close ends the goroutines, but for those that read the whole store: they end with it.
func (p *porter) close() {
	p.scrubbers.leave()
	p.makers.leave()
	p.movers.close()
}

// closed waits for the others, once the store is closed, and removes what is left.
func (p *porter) closed() {
	p.scrubbers.close()
	p.makers.close()
	for _, spool := range p.spools {
		p.complain("cannot remove a snapshot", spool.Close())
	}
}
