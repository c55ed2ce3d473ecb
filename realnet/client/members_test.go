package client

import (
	"fmt"
	"slices"
	"testing"

	"parley/realnet/internal/testport"
)

// move gives a server a new address. All servers say hello again.
func (s *fakeServer) move() {
	s.kill()
	c := s.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	s.listen(testport.FreeAddress(c.t))
	c.moves++
	for stream, server := range c.streams {
		server.greet(stream)
	}
}

// A client keeps its cluster while all servers move, one after another, whether it writes or is idle.
func TestClientFollowsMovingServers(t *testing.T) {
	t.Parallel()
	for _, given := range []int{1, 3} {
		for _, writes := range []bool{true, false} {
			t.Run(fmt.Sprintf("%d addresses, writes %t", given, writes), func(t *testing.T) {
				cluster := newFakeCluster(t, 3)
				told := make(chan []string, 8)
				c := newTestClient(t,
					Config{Servers: cluster.addresses()[:given], MembersChanged: func(list []string) { told <- list }})
				mustDo(t, c, send("before"))
				for _, s := range cluster.servers {
					was := s.address
					s.move()
					if writes {
						mustDo(t, c, send("meanwhile"))
					}
					if s.address == was {
						continue
					}
					if got := <-told; !slices.Equal(got, cluster.addresses()) {
						t.Fatalf("the members are %v, want %v", got, cluster.addresses())
					}
				}
				cluster.setLeader(2)
				mustDo(t, c, send("after"))
			})
		}
	}
}

// A client that was given one address names the server that it lost, and tells of an outage only when all are gone.
func TestClientTriesSpareServers(t *testing.T) {
	cluster := newFakeCluster(t, 3)
	c := newTestClient(t, Config{Servers: cluster.addresses()[:1]})
	mustDo(t, c, send("before"))
	cluster.setLeader(1)
	cluster.servers[0].kill()
	mustDo(t, c, send("after"))
	if lost, back := <-c.Events(), <-c.Events(); lost.Kind != ServerLost || lost.Server != cluster.servers[0].address ||
		back.Kind != ServerBack {
		t.Errorf("told %+v, then %+v", lost, back)
	}
	cluster.servers[2].kill()
	cluster.servers[1].kill()
	if lost, out := <-c.Events(), <-c.Events(); lost.Kind != ServerLost || out.Kind != NoMajority {
		t.Errorf("told %+v, then %+v", lost, out)
	}
}
