package client

import (
	"fmt"
	"slices"
	"strings"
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

// During an outage, each error goes with the server that caused it, and a running server is not called unreachable.
func TestOutageNamesTheRightServers(t *testing.T) {
	t.Parallel()
	for _, given := range [][]int{{0}, {1}, {0, 2}, {1, 2}, {0, 1, 2}} {
		for _, stopped := range [][]int{{1, 2}, {0, 1, 2}} {
			cluster := newFakeCluster(t, 3)
			cluster.setLeader(1)
			var servers []string
			for _, i := range given {
				servers = append(servers, cluster.servers[i].address)
			}
			c := newTestClient(t, Config{Servers: servers})
			mustDo(t, c, send("before"))
			for _, i := range stopped {
				cluster.servers[i].kill()
			}
			for c.Start(Request{Command: send("during")}); ; {
				n := <-c.Events()
				if n.Kind != NoMajority {
					continue
				}
				if len(stopped) < 3 && n.Unreachable != nil {
					t.Errorf("given %v, stopped %v: unreachable are %v", given, stopped, n.Unreachable)
				}
				if len(stopped) == 3 && len(given) == 3 && len(n.Unreachable) != 3 {
					t.Errorf("all servers have stopped, but unreachable are %v", n.Unreachable)
				}
				for _, u := range n.Unreachable {
					if !strings.HasPrefix(u.Err.Error(), u.Server) {
						t.Errorf("given %v: %s has the error %q", given, u.Server, u.Err)
					}
				}
				break
			}
		}
	}
}
