//go:build linux

package main

import (
	"fmt"
	"sync"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// gate lets only messages and reads stay in flight across a restore. A client abandons some other commands when it
// follows a restore and renumbers the rest, which the recorded history cannot express. The zero value is open.
type gate struct {
	mu     sync.Mutex
	opened chan struct{} // nil: the gate is open
	inside int           // commands that have passed the gate and have no outcome yet
	epoch  uint64        // of the last restore
}

func (g *gate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.opened = make(chan struct{})
}

// open takes the epoch that a client must have reached before it passes.
func (g *gate) open(epoch uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	close(g.opened)
	g.opened = nil
	g.epoch = max(g.epoch, epoch)
}

func (g *gate) drained() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.inside > 0 {
		return fmt.Errorf("%d have no outcome", g.inside)
	}
	return nil
}

// tryEnter counts a command in, unless the gate is closed. Then it returns what to wait for.
func (g *gate) tryEnter() (opened <-chan struct{}, epoch uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opened == nil {
		g.inside++
	}
	return g.opened, g.epoch
}

func (g *gate) leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inside--
}

// passGate returns when the person may start a command. Call leave when the command has an outcome.
func (p *person) passGate(command chat.Command) (leave func()) {
	if _, isMessage := command.(chat.Send); isMessage || command == nil {
		return func() {}
	}
	opened, epoch := p.gate.tryEnter()
	for ; opened != nil; opened, epoch = p.gate.tryEnter() {
		select {
		case <-opened:
		case <-p.ctx.Done():
			return func() {}
		}
	}
	if epoch != 0 && p.client != nil {
		if known := p.client.Pos().Epoch; known != 0 && known < epoch {
			p.request(client.Request{Query: replica.Whoami{}}) // an idle client has not noticed the restore yet
		}
	}
	return p.gate.leave
}
