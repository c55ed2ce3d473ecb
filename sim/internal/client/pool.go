package client

import (
	"fmt"
	"slices"
	"time"

	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/cluster"
	"parley/sim/internal/proofs"
	"parley/sim/internal/service"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// Pool is the clients of one run, with their connections and the state that they share.
type Pool struct {
	*cluster.Cluster
	service.Set
	Clients []*Client // the plan's clients, followed by those that phases and scenarios have added

	ops            map[plan.OpKind]func(*Client, *plan.Roll, plan.Op)
	streams        streams
	serverEnds     [plan.MaxMachines + 1]serverEnd // by server ID
	userState      sharedUserState
	importers      []*importer
	posts          []replica.Post    // posts with keys, which senders can resend
	skipped        map[uint64]string // the reason why each timed operation was skipped, by ID
	hasRooms       bool              // caches Plan.HasRooms
	isLeaderHidden bool              // a client cannot reach the leader, although the fault phase is over
	greedyUntil    time.Duration     // greedy connections may have pending reads until this time
}

// serverEnd is the state of the client connections at one server.
type serverEnd struct {
	conns            []*stream
	untaken          time.Duration // when a client last consumed a long response
	unreachableUntil time.Duration // followers can't forward commands to this server until this time
}

// NewPool returns a pool without clients, and registers it with the cluster. ops has the function that performs each kind of
// operation.
func NewPool(cl *cluster.Cluster, services service.Set, ops map[plan.OpKind]func(*Client, *plan.Roll, plan.Op)) *Pool {
	pool := &Pool{Cluster: cl, Set: services, ops: ops, streams: streams{count: map[[2]int]uint64{}}}
	pool.Reset()
	cl.Hooks.SendToClients = pool.toClients
	cl.Hooks.BreakConnections = pool.breakConnections
	cl.Hooks.LeaveSilentServer = pool.leaveSilentServer
	cl.Hooks.ClientOf = pool.clientOfConn
	return pool
}

// Reset forgets the importers and posts of an earlier cluster.
func (pool *Pool) Reset() {
	pool.importers = nil
	pool.posts = nil
	pool.hasRooms = pool.Plan.HasRooms()
}

// newClient returns a client that is not running and not in Clients.
func (pool *Pool) newClient(number int, name plan.Target) *Client {
	return &Client{Cluster: pool.Cluster, Pool: pool, Number: number, Name: name}
}

// addUser adds a client whose user will sign up.
func (pool *Pool) addUser(script []plan.Op) *Client {
	n := len(pool.Clients)
	c := pool.newClient(n, plan.Target(fmt.Sprintf("c%d", n)))
	c.script = script
	c.user = user{Account: n, signup: true}
	pool.Clients = append(pool.Clients, c)
	return c
}

// StartClients creates the plan's clients, and schedules their starts.
func (pool *Pool) StartClients() {
	for n := range pool.Plan.Clients {
		c := pool.addUser(pool.Plan.Script(n))
		r := pool.Dice.Roll(cluster.OpPurpose, uint64(n)<<32)
		pool.After(r.Between(0, 500*time.Millisecond), "client-birth", uint64(n), func() {
			c.up = true
			c.next()
		})
	}
}

// ExtraClient describes a client that a phase or a scenario adds to those of the plan.
type ExtraClient struct {
	Script []plan.Op
	// DevicesUsed is the number of device IDs to skip, because a client from before a restore or a rollback may have had the
	// same number.
	DevicesUsed uint64
	Takeover    bool // a sign-in replaces the account's other device
}

// StartExtraClient starts a client for a new user.
func (pool *Pool) StartExtraClient(extra ExtraClient) *Client {
	c := pool.addUser(extra.Script)
	c.dev.count = extra.DevicesUsed
	c.takeover = extra.Takeover
	c.up = true
	c.next()
	return c
}

// DropExtraClients removes all clients except those of the plan.
func (pool *Pool) DropExtraClients() { pool.Clients = pool.Clients[:pool.Plan.Clients] }

// NewCaller returns a client without a script that sends calls as the given device, which may be zero.
func (pool *Pool) NewCaller(id session.DeviceID, token session.Token) *Client {
	c := pool.newClient(firstImporter-1, "caller")
	c.up = true
	c.finished = true
	c.dev = identity{id: id, token: token}
	return c
}

// PasswordsFor returns the secrets that a user would type for a call, and adds proof or the account's usual proof to it.
func (pool *Pool) PasswordsFor(in *replica.Call, proof *proofs.Proof) cluster.Passwords {
	return (&Client{Cluster: pool.Cluster, Pool: pool}).typed(in, proof)
}

// EndClientFaults resets the connections that lost data or are stalled, and restarts the clients that are down.
func (pool *Pool) EndClientFaults() {
	for _, c := range pool.Clients {
		for _, t := range c.streams {
			if t != nil && (t.gap || t.stalled()) {
				t.breakOff()
			}
		}
		if !c.up {
			c.Restart()
		}
	}
}

func (pool *Pool) endAt(s *cluster.Server) *serverEnd { return &pool.serverEnds[s.ID] }

// ForgetConnections resets the servers' ends of all connections.
func (pool *Pool) ForgetConnections() { clear(pool.serverEnds[:]) }

func (pool *Pool) breakConnections(s *cluster.Server) {
	for _, t := range pool.endAt(s).conns {
		t.breakOff()
	}
	pool.endAt(s).conns = nil
}

func (pool *Pool) clientOfConn(s *cluster.Server, id replica.Conn) tape.Who {
	if t := pool.conn(s, id); t != nil {
		return tape.Client(t.client.Number)
	}
	return tape.Who{}
}

// HasUnreadResponses reports whether a client has left long responses of a server unread at any time after since.
func (pool *Pool) HasUnreadResponses(s *cluster.Server, since time.Duration) bool {
	end := pool.endAt(s)
	return pool.Now() < pool.greedyUntil || end.untaken >= since ||
		slices.ContainsFunc(end.conns, func(t *stream) bool { return t.untaken > 0 })
}

// Skipped returns the reason why each timed operation was skipped, by ID.
func (pool *Pool) Skipped() map[uint64]string { return pool.skipped }

// countChaosRequest counts a client request made during the fault phase.
func (pool *Pool) countChaosRequest() {
	if !pool.Healed() {
		pool.Stats.Tried++
	}
}

// StopClients stops all clients without recording anything in the history.
func (pool *Pool) StopClients() {
	for _, c := range pool.Clients {
		c.up = false
		c.ops = nil
		c.feed = feedState{}
		c.HangUp()
	}
}
