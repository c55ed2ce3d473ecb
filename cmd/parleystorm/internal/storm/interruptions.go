//go:build linux && (slow || nightly)

package storm

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"parley/cmd/parleystorm/internal/virtual"
	"parley/core/chat"
	"parley/realnet/client"
)

// A random fault rarely hits the few milliseconds in which a download is half done or a command is being forwarded, so
// the connections round ends with faults that wait for those moments.

func (c *virtualCluster) interruptRequests(r *round) error {
	leader, err := c.leader()
	if err != nil {
		return err
	}
	o, err := c.newOutsideBot(leader, "unlucky")
	if err != nil {
		return err
	}
	defer o.shutDown()
	return c.awaitCall("interrupted requests", func() {
		c.interruptDownload(o)
		if r.pickSeed%3 == 0 && len(c.members()) > 1 {
			c.interruptForwarding(o, c.machineByServer[leader].Machine)
		}
	})
}

func (c *virtualCluster) resetOutsiders() {
	for _, conn := range c.net.Established() {
		if conn.Dialer() == c.device(outsidersDevice).Process {
			conn.Reset(virtual.BothEnds)
		}
	}
}

// interruptDownload resets the connection after the first bytes, so the client must resume.
func (c *virtualCluster) interruptDownload(o *unrecordedClient) {
	f := o.uploadOfSize(2 << 20)
	if f == nil {
		return
	}
	var got bytes.Buffer
	var once sync.Once
	_, err := o.client.Download(o.ctx, client.Download{File: f.Key(), To: &got, Size: f.Size,
		Progress: func(written int64) {
			if written > 0 {
				once.Do(c.resetOutsiders)
			}
		}})
	if wrong := f.checkDownload(o.name, false, got.Bytes(), err); wrong != nil {
		o.failf("a resumed download %w", wrong)
	}
	o.do(chat.DropFile{File: f.ID})
}

// interruptForwarding cuts a client off from the leader, and resets the connections on which followers forward its
// commands. The client gives up soon after each reset, and must never report a wrong outcome.
func (c *virtualCluster) interruptForwarding(o *unrecordedClient, leader *virtual.Machine) {
	c.logStep("  forwarded commands are interrupted")
	laptop := c.device(outsidersDevice).Machine
	c.shapeLinks(virtual.Link{State: virtual.Dropping}, func(from, to *virtual.Machine) bool {
		return from == laptop && to == leader
	})
	defer c.net.Shape(nil)
	c.resetOutsiders()
	c.team.setPace(leisurely)
	defer c.team.setPace(activePace)
	o.sleep(time.Second) // wait until the links between servers are back
	earlier := c.net.Established()
	r := &flakyClient{person: o.person, c: c, wasAppliedByText: map[string]bool{}}
	for range 10 {
		o.send(o.name, o.uniqueText())
		began := time.Now()
		o.send(o.name, o.uniqueText())
		after := time.Duration(o.random.Int64N(int64(time.Since(began)) + 1))
		reset := time.AfterFunc(after, func() {
			for _, conn := range c.net.Established() {
				isFromPeer := conn.Listener().Machine() == leader && c.endpointOf(conn.Dialer().Machine()) != clients
				if isFromPeer && !slices.Contains(earlier, conn) {
					conn.Reset(virtual.DialerEnd)
				}
			}
		})
		ctx, cancel := context.WithTimeout(o.ctx, after+between(o.random, c.plan.linkDelay, 8*c.plan.linkDelay))
		_ = r.sendOnce(ctx) // it records the outcome
		cancel()
		reset.Stop()
	}
	r.checkOutcomes()
}
