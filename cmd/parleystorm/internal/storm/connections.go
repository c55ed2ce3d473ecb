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

// This file has the faults that hit individual connections. They choose among all existing connections, so they cover
// new kinds automatically.

const (
	connectionsFault = "connections"

	// silenceFor is long enough for a keepalive to expire: a ping after 10 s, and a timeout of 3 s that may have
	// doubled.
	silenceFor = 20 * time.Second
	// silencedWithin replaces answerWithin while connections are silenced, because a healthy server may forward a
	// request over a silent one.
	silencedWithin = silenceFor + answerWithin
	// closedWithin is how long a server may keep a silent connection. Its longest timeout is 90 s, for a response.
	closedWithin = 2 * time.Minute

	resetEvery = 100 * time.Millisecond
	leisurely  = 8 * activePace
)

func breaksConnections(k faultKind) bool { return k.name == connectionsFault }

// addConnectionsRound adds one round of connection faults to the plan, if kinds includes them. The round has its own
// random stream.
func (p *Plan) addConnectionsRound(seed uint64, kinds []faultKind) {
	if i := slices.IndexFunc(kinds, breaksConnections); i >= 0 {
		random := rand.New(rand.NewPCG(seed, 'n'))
		r := round{minDuration: time.Second, endsOnTime: true, targetsLeader: random.IntN(3) == 0, pickSeed: random.Uint64()}
		p.rounds = slices.Insert(p.rounds, random.IntN(len(p.rounds)+1), plannedRound{round: r, kind: kinds[i]})
	}
}

// breakConnections first silences some connections, and later resets all connections one at a time. New connections
// always work.
func (c *virtualCluster) breakConnections(r *round) (func() error, error) {
	random := r.random()
	if err := c.silenceSomeConnections(random, r.victim); err != nil {
		return nil, err
	}
	list := c.net.Established()
	random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	c.logStep("  %d connections are reset, one at a time", len(list))
	for _, conn := range list {
		resetConnection(random, conn)
		if err := c.pause(resetEvery); err != nil {
			return nil, err
		}
	}
	return noCleanup, c.interruptRequests(r)
}

func resetConnection(random *rand.Rand, conn virtual.Connection) {
	conn.Reset(oneOf(random, virtual.BothEnds, virtual.DialerEnd, virtual.ListenerEnd))
}

// silenceSomeConnections silences half of the connections of clients and of one server, so the other servers remain a
// majority.
func (c *virtualCluster) silenceSomeConnections(random *rand.Rand, victim *server) error {
	c.team.availability.setBound(silencedWithin, "")
	silenced := slices.DeleteFunc(c.net.Established(), func(conn virtual.Connection) bool {
		from := c.endpointOf(conn.Dialer().Machine())
		to := c.endpointOf(conn.Listener().Machine())
		isEligible := from == clients || from == victim.endpointID() || to == victim.endpointID()
		return !isEligible || random.IntN(2) == 0
	})
	c.logStep("  %d connections go silent", len(silenced))
	for _, conn := range silenced {
		conn.Silence(oneOf(random, virtual.Holding, virtual.Holding, virtual.Dropping))
	}
	c.watchers.Go(func() { c.requireSilentConnectionsClosed(silenced) })
	if err := c.pause(time.Second); err != nil {
		return err
	}
	c.team.setPace(leisurely)
	defer c.team.setPace(activePace)
	err := c.pause(silenceFor - time.Second)
	for _, conn := range silenced {
		if fmt.Sprint(":", conn.Port()) == webPort { // waiting for the emulated browser would only test the emulation
			conn.Reset(virtual.DialerEnd)
		}
	}
	return err
}

// requireSilentConnectionsClosed fails the run if a server keeps its end of a silent connection.
func (c *virtualCluster) requireSilentConnectionsClosed(silenced []virtual.Connection) {
	deadline := time.Now().Add(closedWithin)
	for _, conn := range silenced {
		from := conn.Dialer().Machine()
		ends := virtual.BothEnds
		if c.endpointOf(from) == clients {
			ends = virtual.ListenerEnd
		}
		for conn.IsOpen(ends) && sleepUnlessDone(c.ctx, time.Second) {
			if time.Now().After(deadline) {
				c.fail(checkError{timeoutsFire, fmt.Errorf(
					"a server still has the connection from %s to %s:%d open, which has been silent for %v",
					from.Name, conn.Listener().Machine().Name, conn.Port(), closedWithin)})
			}
		}
	}
}

// flakyLinks resets individual connections between servers during other faults and the recovery from them, because the
// connections for snapshots and tunnels exist only then.
type flakyLinks struct {
	c       *virtualCluster
	stop    context.CancelFunc // nil before the first round
	working sync.WaitGroup
}

func (f *flakyLinks) join(c *virtualCluster) error {
	f.c = c
	return nil
}

func (f *flakyLinks) beginRound(r *round, k faultKind) {
	f.close()
	random := rand.New(rand.NewPCG(r.pickSeed, 'l'))
	if k.isPlanned || breaksConnections(k) || random.IntN(2) == 0 {
		return
	}
	var machines []*machine
	for _, v := range f.c.members() {
		machines = append(machines, f.c.machineByServer[v])
	}
	f.c.logStep("  with resets of single connections between servers")
	f.c.injected.permit("flapping-link broken-link")
	ctx, stop := context.WithCancel(f.c.ctx)
	f.stop = stop
	f.working.Go(func() {
		for sleepUnlessDone(ctx, between(random, 4*time.Millisecond, 200*time.Millisecond)*activePace) {
			links := slices.DeleteFunc(f.c.net.Established(), func(conn virtual.Connection) bool {
				return !slices.ContainsFunc(machines, func(m *machine) bool {
					return m.isAlive() && m.currentProcess.Load().sockets == conn.Dialer()
				})
			})
			if len(links) > 0 {
				resetConnection(random, oneOf(random, links...))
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
