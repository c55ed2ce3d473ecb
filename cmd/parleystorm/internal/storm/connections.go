//go:build linux && (slow || nightly)

package storm

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"parley/cmd/parleystorm/internal/virtual"
)

// Faults of single connections. They choose from all connections that exist, so they cover new kinds automatically.

const (
	connectionsFault = "connections"

	// silenceFor lets a keepalive expire: a ping after 10 s, and a timeout of 3 s that may have doubled.
	silenceFor = 20 * time.Second
	// silencedWithin replaces answerWithin meanwhile, because a healthy server may forward to a silent connection.
	silencedWithin = silenceFor + answerWithin
	// closedWithin is how long a server may keep a silent connection. Its longest timeout is 90 s, for a response.
	closedWithin = 2 * time.Minute

	resetEvery = 100 * time.Millisecond
	leisurely  = 8 * brisk
)

func breaksConnections(k kind) bool { return k.name == connectionsFault }

// addConnectionsRound gives every plan one such round, if kinds has it. The round has its own random stream.
func (p *Plan) addConnectionsRound(seed uint64, kinds []kind) {
	if i := slices.IndexFunc(kinds, breaksConnections); i >= 0 {
		random := rand.New(rand.NewPCG(seed, 'n'))
		r := round{minDuration: time.Second, brief: true, leader: random.IntN(3) == 0, pickSeed: random.Uint64()}
		p.rounds = slices.Insert(p.rounds, random.IntN(len(p.rounds)+1), plannedRound{round: r, kind: kinds[i]})
	}
}

// breakConnections first silences some connections, and later resets all connections one at a time. New connections
// always work.
func (c *machines) breakConnections(r *round) (func() error, error) {
	random := r.random()
	if err := c.silenceSome(random, r.victim); err != nil {
		return nil, err
	}
	list := c.net.Established()
	random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	c.logStep("  %d connections are reset, one at a time", len(list))
	for _, conn := range list {
		resetOne(random, conn)
		if err := c.pause(resetEvery); err != nil {
			return nil, err
		}
	}
	return nothingToEnd, c.interruptRequests(r)
}

func resetOne(random *rand.Rand, conn virtual.Connection) {
	conn.Reset(oneOf(random, virtual.BothEnds, virtual.DialerEnd, virtual.ListenerEnd))
}

// silenceSome silences half of the connections of clients and of one server, so the other servers remain a majority.
func (c *machines) silenceSome(random *rand.Rand, victim *server) error {
	c.team.availability.setBound(silencedWithin, "")
	silenced := slices.DeleteFunc(c.net.Established(), func(conn virtual.Connection) bool {
		from := c.partyOf(conn.Dialer().Machine())
		to := c.partyOf(conn.Listener().Machine())
		isEligible := from == clients || from == victim.endpointID() || to == victim.endpointID()
		return !isEligible || random.IntN(2) == 0
	})
	c.logStep("  %d connections go silent", len(silenced))
	for _, conn := range silenced {
		conn.Silence(oneOf(random, virtual.Holding, virtual.Holding, virtual.Dropping))
	}
	c.watchers.Go(func() { c.requireClosed(silenced) })
	if err := c.pause(time.Second); err != nil {
		return err
	}
	c.team.setPace(leisurely)
	defer c.team.setPace(brisk)
	err := c.pause(silenceFor - time.Second)
	for _, conn := range silenced {
		if fmt.Sprint(":", conn.Port()) == webPort { // waiting for the emulated browser would only test the emulation
			conn.Reset(virtual.DialerEnd)
		}
	}
	return err
}

// requireClosed fails the run if a server keeps its end of a silent connection.
func (c *machines) requireClosed(silenced []virtual.Connection) {
	deadline := time.Now().Add(closedWithin)
	for _, conn := range silenced {
		from := conn.Dialer().Machine()
		ends := virtual.BothEnds
		if c.partyOf(from) == clients {
			ends = virtual.ListenerEnd
		}
		for conn.IsOpen(ends) && sleepIn(c.ctx, time.Second) {
			if time.Now().After(deadline) {
				c.fail(checkError{timeoutsFire, fmt.Errorf(
					"a server still has the connection from %s to %s:%d open, which has been silent for %v",
					from.Name, conn.Listener().Machine().Name, conn.Port(), closedWithin)})
			}
		}
	}
}

// flakyLinks resets single connections between servers during the other faults and the recovery from them. Only then
// do snapshots and tunnels use connections.
type flakyLinks struct {
	c       *machines
	stop    context.CancelFunc // nil before the first round
	working sync.WaitGroup
}

func (f *flakyLinks) join(c *machines) error {
	f.c = c
	return nil
}

func (f *flakyLinks) beginRound(r *round, k kind) {
	f.close()
	random := rand.New(rand.NewPCG(r.pickSeed, 'l'))
	if k.planned || breaksConnections(k) || random.IntN(2) == 0 {
		return
	}
	var machines []*machine
	for _, v := range f.c.members() {
		machines = append(machines, f.c.byServer[v])
	}
	f.c.logStep("  with resets of single connections between servers")
	f.c.injected.permit("flapping-link broken-link")
	ctx, stop := context.WithCancel(f.c.ctx)
	f.stop = stop
	f.working.Go(func() {
		for sleepIn(ctx, between(random, 4*time.Millisecond, 200*time.Millisecond)*brisk) {
			links := slices.DeleteFunc(f.c.net.Established(), func(conn virtual.Connection) bool {
				return !slices.ContainsFunc(machines, func(m *machine) bool {
					return m.isAlive() && m.life.Load().sockets == conn.Dialer()
				})
			})
			if len(links) > 0 {
				resetOne(random, oneOf(random, links...))
				f.c.team.count(f.c.team.succeeded, "link-reset")
			}
		}
	})
}

func (f *flakyLinks) progress() func() error {
	f.close()
	return func() error { return nil }
}

func (f *flakyLinks) finish() error { return nil }

func (f *flakyLinks) close() {
	if f.stop != nil {
		f.stop()
	}
	f.working.Wait()
}
