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

// signUpPinnedBrowserUser creates the account for the browsers that are pinned to one server. It is a guest, so the
// recorded history doesn't contain it.
func (c *virtualCluster) signUpPinnedBrowserUser() error {
	guest, err := c.newGuest(c.members()[0], pinnedName)
	if err != nil {
		return err
	}
	guest.shutDown()
	return c.useEachServer() // fills the servers' connection caches before the first fault
}

func (c *virtualCluster) makeLeaderAndUseAllServers(victim *server) error {
	if !victim.isRemoved && len(c.members()) > 1 {
		if _, err := c.operate(victim, "", "lead", victim.String()); err != nil {
			return err
		}
	}
	return c.useEachServer()
}

func (c *virtualCluster) useEachServer() error {
	return c.awaitCall("a browser to use each server", func() {
		for _, v := range c.members() {
			c.useServer(c.machineByServer[v])
		}
	})
}

// useServer signs in, searches, uploads a file, downloads it and deletes it.
func (c *virtualCluster) useServer(m *machine) {
	own := newTeam(c.team.ctx, nil, func(err error) {
		c.fail(checkError{everyServerServes, fmt.Errorf("a browser that reaches only %v: %w", m.server, err)})
	})
	defer own.close()
	own.availability.setBound(answerWithin, "")
	c.pinnedBrowserCount++
	p := &person{team: own, name: pinnedName, random: rand.New(rand.NewPCG(c.Seed, 'v'<<32+c.pinnedBrowserCount))}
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
	if f := p.uploadOfSize(100); f != nil && (!p.download(f) || !p.do(chat.DropFile{File: f.ID})) {
		p.failf("file %d cannot be downloaded and deleted", f.ID)
	}
}

func (c *virtualCluster) newPinnedBrowser(ctx context.Context, m *machine) *webclient.Page {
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
