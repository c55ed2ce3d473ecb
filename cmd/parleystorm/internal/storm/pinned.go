//go:build linux && (slow || nightly)

package storm

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"syscall"

	"parley/cmd/parleystorm/internal/webclient"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// Failover hides a server that looks healthy but can no longer serve or lead. After each round, its victim therefore
// becomes the leader, and a browser that can't fail over uses each server in turn.

const (
	everyServerServes = "every server serves"
	pinnedName        = "pinned"
)

// signUpPinned creates the account of those browsers. It is a guest, so the recorded history doesn't contain it.
func (c *machines) signUpPinned() error {
	guest, err := c.newGuest(c.members()[0], pinnedName)
	if err != nil {
		return err
	}
	guest.exit()
	return c.visitServers() // so that the first fault meets cached connections
}

func (c *machines) leadAndVisit(victim *server) error {
	if !victim.leaving && len(c.members()) > 1 {
		if _, err := c.operate(victim, "", "lead", victim.String()); err != nil {
			return err
		}
	}
	return c.visitServers()
}

func (c *machines) visitServers() error {
	return c.awaitCall("a browser to use each server", func() {
		for _, v := range c.members() {
			c.visitServer(c.byServer[v])
		}
	})
}

// visitServer signs in, searches, uploads a file, downloads it and deletes it.
func (c *machines) visitServer(m *machine) {
	own := newTeam(c.team.ctx, nil, func(err error) {
		c.fail(checkError{everyServerServes, fmt.Errorf("a browser that reaches only %v: %w", m.server, err)})
	})
	defer own.close()
	own.availability.setBound(answerWithin, "")
	c.visits++
	p := &person{team: own, name: pinnedName, random: rand.New(rand.NewPCG(c.Seed, 'v'<<32+c.visits))}
	browser := c.newPinnedBrowser(own.ctx, m)
	p.page = browser
	if err := browser.SignIn(chat.Login{Name: pinnedName, Takeover: true}); err != nil {
		p.failf("%w", err)
		return
	}
	own.done.Go(func() { p.failf("%w", browser.Run()) })
	if !p.ask(replica.Search{Words: pinnedName}) {
		p.failf("a search is rejected")
	}
	if f := p.uploadOf(100); f != nil && (!p.download(f) || !p.do(chat.DropFile{File: f.ID})) {
		p.failf("file %d cannot be downloaded and deleted", f.ID)
	}
}

func (c *machines) newPinnedBrowser(ctx context.Context, m *machine) *webclient.Page {
	transport := c.transport(pinnedName)
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		if address != domain+webPort && address != m.Name+webPort {
			return nil, syscall.ECONNREFUSED
		}
		return c.device(pinnedName).DialContext(ctx, network, m.Name+webPort)
	}
	return webclient.New(ctx, webclient.Config{URL: "https://" + domain, Transport: transport, Visible: true,
		Record: func(client.Observation) {}, Suspend: func() {}})
}
