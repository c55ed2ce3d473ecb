package client

import (
	"slices"
	"time"

	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/cluster"
	"parley/sim/plan"
)

// This file has the effects of faults on clients. Package fault decides when they are injected.

// ClientOf returns the client that a resolved fault targets.
func (pool *Pool) ClientOf(f plan.Fault) *Client {
	_, n := f.On.Place()
	return pool.Clients[n]
}

// KillClient crashes a client, and restarts it after the given time.
func (pool *Pool) KillClient(c *Client, down time.Duration) {
	if !c.up {
		return
	}
	c.Crash()
	pool.After(down, "client-restart", uint64(c.Number), func() {
		if !c.up {
			c.Restart()
		}
	})
}

// CutClient keeps a client from reaching the servers in the bits of Arg, n1 being the lowest. Without an Arg, it draws
// some servers but not all.
func (pool *Pool) CutClient(f plan.Fault) {
	c := pool.ClientOf(f)
	r := pool.Dice.Roll(cluster.LinkPurpose, 1<<61|f.ID)
	left := r.UpTo(len(pool.Servers))
	for place := range pool.Servers {
		spared := place == left || r.UpTo(3) == 0
		if f.Arg != 0 {
			spared = f.Arg>>place&1 == 0
		}
		if spared {
			continue
		}
		c.cut[place]++
		pool.After(time.Duration(f.For), "relief", f.ID, func() {
			c.cut[place]--
			if t := c.streams[place]; t != nil && t.gap {
				t.breakOff() // the stream has lost data during the fault
			}
		})
	}
}

// leaveSilentServer simulates the probes of the clients whose feeds are on a server that has stopped responding.
func (pool *Pool) leaveSilentServer(s *cluster.Server) {
	for _, c := range pool.Clients {
		c.Later(SilentServerLimit, "probe", func() {
			if t := c.feed.stream; t != nil && t.server == s && s.Paused {
				c.FailOverTo((t.place + 1) % len(c.streams))
			}
		})
	}
}

// SilentServerLimit is how long the Go client's probes take to leave a server that sends no heartbeats.
const SilentServerLimit = 3 * time.Second

// SlowClient delays a client's packets for the duration of f.
func (pool *Pool) SlowClient(f plan.Fault) {
	c := pool.ClientOf(f)
	c.slow++
	pool.After(time.Duration(f.For), "relief", f.ID, func() { c.slow-- })
}

// KillClientDuringSave crashes a client. f.Arg says whether the outbox write in progress survives.
func (pool *Pool) KillClientDuringSave(f plan.Fault) {
	c := pool.ClientOf(f)
	if c.up && c.saving != nil && plan.Remains(f.Arg) == plan.SaveDurable {
		c.stored(*c.saving)
	}
	c.saving = nil
	pool.KillClient(c, time.Duration(f.For))
}

// RestartWithHiddenLeader restarts a client that cannot reach the leader, and runs until it has finished or f has ended.
// It works after the fault phase too.
func (pool *Pool) RestartWithHiddenLeader(c *Client, f plan.Fault) {
	pool.isLeaderHidden = true
	c.Crash()
	c.finished = false
	pool.CutClientFromLeader(f)
	c.Restart()
	pool.RunUntil(time.Duration(f.For), func() bool { return c.finished })
	pool.isLeaderHidden = false
	c.HangUp()
}

// ReadStaleFrom sends a server a stale read. Only the checkers observe the response.
func (c *Client) ReadStaleFrom(s *cluster.Server, q replica.Query) {
	c.sendUnmanaged(int(s.ID)-1, replica.Call{Device: c.dev.id, Token: c.dev.token, Stale: true, Query: q})
}

// InsertSteps makes the user perform these steps before the rest of its script.
func (c *Client) InsertSteps(steps ...func()) { c.insertedSteps = append(c.insertedSteps, steps...) }

// BackUpOutbox returns a copy of the client's outbox.
func (c *Client) BackUpOutbox() session.ClientRecovered {
	backup := c.box
	backup.Lines = slices.Clone(backup.Lines)
	return backup
}

// RestoreOutbox restarts the client with an earlier copy of its outbox.
func (c *Client) RestoreOutbox(backup session.ClientRecovered) {
	c.Crash()
	c.forgottenBefore = c.box.NextDSeq
	c.box = backup
	c.Restart()
}
