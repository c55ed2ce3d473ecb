package client

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/core/replica"
	"parley/core/watch"
	"parley/realnet/wire"
)

// A server that is frozen, cut off or far behind sends no events, and neither does one that has none. So each trunk
// that carries feeds is probed, once for all of them. probe.go decides when. While a server is suspect the others are
// probed too, and the feeds go to the first that answers. Beats shorten that: see beats.go.

// probing is a trunk's part in that.
type probing struct {
	prober
	timer       *time.Timer   // rings at wakeAt; nil: never set
	due         bool          // a probe waits for the next frame
	wantedUntil time.Duration // feeds of a suspect server may come here until then
	waiting     []*trunk      // those feeds' trunks, which are ticked at this server's next answer
	beatsWanted bool
	lost        []uint64 // the servers that the last beat named
}

// probeID names the probe on the wire. No link gives this name, because links count their calls from 1.
const probeID = 1

var errSilent = errors.New("it is silent or behind, and another server answers")

// trunkTick happens to a trunk when its prober's time has come.
type trunkTick struct{ trunk *trunk }

func (e trunkTick) happen(*Client) {
	if t := e.trunk; !t.closed {
		t.tick()
	}
}

// tick asks the prober, and does what it says.
func (t *trunk) tick() {
	now := t.owner.clock()
	p := &t.probing
	d := t.demand(now)
	send, leave := p.tick(now, d, t.received.Bytes())
	if send {
		p.due = true
		t.touch()
	}
	t.wantBeats(d == following)
	if p.wakeAt != 0 {
		t.tickIn(p.wakeAt - now)
	}
	if d == noDemand && len(t.links) == 0 { // it was opened for feeds that did not come
		t.close()
	}
	if leave || p.late {
		for _, l := range t.links {
			l.client.failOver(l, now, leave)
		}
	}
}

func (t *trunk) tickIn(d time.Duration) {
	if p := &t.probing; p.timer == nil {
		p.timer = time.AfterFunc(d, func() { t.owner.post(nil, trunkTick{t}) })
	} else {
		p.timer.Reset(d)
	}
}

// watch has a trunk ticked that has a new demand, unless it is ticked anyway.
func (t *trunk) watch() {
	if p := &t.probing; p.wakeAt == 0 {
		p.wakeAt = t.owner.clock()
		t.tickIn(0)
	}
}

func (t *trunk) demand(now time.Duration) demand {
	if now < t.probing.wantedUntil {
		return following
	}
	d := noDemand
	for _, l := range t.links {
		for _, f := range l.client.feeds {
			switch {
			case !f.uses(l):
			case f.subscription().Granted:
				return following
			default:
				d = attaching
			}
		}
	}
	return d
}

func (f *Feed) uses(l *clientLink) bool {
	s := f.subscription()
	return s.Server == l.server && s.Sub != 0
}

func (c *Client) hasFeedOn(l *clientLink) bool {
	return slices.ContainsFunc(c.feeds, func(f *Feed) bool { return f.uses(l) })
}

// probeAnswered takes the reply to a probe. A server that is current says that it does not know the device.
func (t *trunk) probeAnswered(r *wire.Reply) {
	code := replica.Code(r.GetCode())
	t.probing.answered(t.owner.clock(),
		code != replica.Unavailable && code != replica.NotLeader && code != replica.Busy)
	t.tick()
	t.wakeWaiting()
}

func (t *trunk) wakeWaiting() {
	for _, other := range t.probing.waiting {
		t.owner.post(nil, trunkTick{other})
	}
	t.probing.waiting = nil
}

// failOver moves the feeds on the link of a late or suspect server, if a better one is known yet.
func (c *Client) failOver(l *clientLink, now time.Duration, suspect bool) {
	if !c.hasFeedOn(l) {
		return
	}
	address := c.inquire(l, now)
	if address == "" && suspect {
		address = c.currentServer(l, now)
	}
	if address == "" {
		return
	}
	if slices.Contains(c.spare, address) { // the first spare server gets the link's place
		c.spare = slices.Insert(without(c.spare, address), 0, address)
	}
	lost := c.machine.Server() == l.server
	c.closeLink(l, fmt.Errorf("%s: %w", l.trunk.key.Address, errSilent)) // so commands leave, too
	c.stepFeeds(watch.Move{From: l.server, To: max(c.placeOf(address), 0)})
	if lost { // people are told of the loss, and only an answer tells them that it is over
		c.Start(Request{Query: replica.Whoami{}, Timeout: c.cfg.Timeout})
	}
}

// trySpare gives the place of a server that has declined a feed to a spare one. A server with a full disk declines for
// as long as that lasts, and answers too soon to become suspect. A client that began with its address alone would
// otherwise get no events.
func (c *Client) trySpare(l *clientLink) {
	if len(c.spare) == 0 || l.closed || len(l.sent) > 0 { // an attempt without an answer would stay in doubt
		return
	}
	lost := c.machine.Server() == l.server
	c.dropLink(l, errRedirected)
	c.servers[l.server].failing = false
	if lost && c.machine.Idle() { // as in failOver
		c.Start(Request{Query: replica.Whoami{}, Timeout: c.cfg.Timeout})
	}
}

// currentServer has the servers other than that of l probed, and gives one that has answered since l's became suspect.
func (c *Client) currentServer(l *clientLink, now time.Duration) string {
	var current []string
	for _, s := range c.othersThan(l, now) {
		t := c.wantTrunk(s, l, now)
		p := &t.probing
		if p.replaces(now, &l.trunk.probing.prober) && !c.watcher.Outdated(t.hello.GetEpoch()) {
			current = append(current, t.key.Address)
		}
		if p.wakeAt == 0 || (p.sentAt == 0 && p.nextAt <= now) {
			t.tickIn(0)
		}
	}
	if len(current) == 0 {
		return ""
	}
	return current[int(c.cfg.Device[1])%len(current)] // the feeds of many clients spread
}

// othersThan gives the servers other than that of l, with the spare ones. It leaves out those whose connection has
// just ended, because thousands of clients would otherwise dial a dead server at each tick.
func (c *Client) othersThan(l *clientLink, now time.Duration) []place {
	others := slices.Delete(slices.Clone(c.servers), l.server, l.server+1)
	for _, address := range c.spare {
		others = append(others, place{address: address})
	}
	return slices.DeleteFunc(others, func(s place) bool {
		return s.link == nil && now < c.owner.shunnedUntil[s.address]
	})
}

// wantTrunk gives a trunk to a server, and notes that the feeds of l may come to it.
func (c *Client) wantTrunk(s place, l *clientLink, now time.Duration) (t *trunk) {
	if s.link != nil {
		t = s.link.trunk
	} else {
		t = c.owner.trunk(c.pool, trunkKey{c.target(s.address), c.cfg.Agent}, helloOrigin(c.hello))
	}
	t.probing.wantedUntil = now + probeEvery
	if !slices.Contains(t.probing.waiting, l.trunk) {
		t.probing.waiting = append(t.probing.waiting, l.trunk)
	}
	return t
}

// feedServer is where a new feed asks first. The feeds of many clients spread over the servers, but avoid one that the
// client's requests have just left without an answer.
func (c *Client) feedServer() int {
	i := int(c.cfg.Device[0]) % len(c.servers)
	if s := c.servers[i]; s.failing || (s.link != nil && len(s.link.sent) > 0) {
		return c.machine.Server()
	}
	return i
}
