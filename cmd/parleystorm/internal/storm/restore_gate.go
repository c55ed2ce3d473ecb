//go:build linux

package storm

import (
	"fmt"
	"sync"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// restoreGate lets only messages and reads stay in flight across a restore. A client that follows a restore abandons
// some other commands and renumbers the rest, which the recorded history cannot express. The zero value is open.
type restoreGate struct {
	mu       sync.Mutex
	opened   chan struct{} // closed when the gate opens; nil while it is open
	inFlight int           // commands that have passed the gate and have no outcome yet
	epoch    uint64        // the epoch of the last restore
}

func (g *restoreGate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.opened = make(chan struct{})
}

// open opens the gate. A client must reach epoch before its commands pass.
func (g *restoreGate) open(epoch uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	close(g.opened)
	g.opened = nil
	g.epoch = max(g.epoch, epoch)
}

func (g *restoreGate) drained() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.inFlight > 0 {
		return fmt.Errorf("%d have no outcome", g.inFlight)
	}
	return nil
}

// tryEnter admits a command if the gate is open. Otherwise it returns a channel that is closed when the gate opens.
func (g *restoreGate) tryEnter() (opened <-chan struct{}, epoch uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opened == nil {
		g.inFlight++
	}
	return g.opened, g.epoch
}

func (g *restoreGate) leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inFlight--
}

// waitForRestoreGate blocks until the user may submit a command. Call leave when the command has an outcome.
func (p *person) waitForRestoreGate(command chat.Command) (leave func()) {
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
