package client

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/session"
	"parley/sim/internal/cluster"
	"parley/sim/plan"
)

// This file tells the phases and scenarios how far the clients are.

// AllClientsFinished reports whether all clients have finished, or the run is exempt from finishing.
func (pool *Pool) AllClientsFinished() bool {
	if pool.Atlas.Excused() {
		return true
	}
	for _, c := range pool.Clients {
		if !c.finished {
			return false
		}
	}
	return true
}

// Done returns a counter of client progress. Any increase shows that clients aren't stuck.
func (pool *Pool) Done() uint64 {
	n := pool.Stats.Acknowledged
	for _, c := range pool.Clients {
		n += uint64(c.item)
	}
	return n
}

// DescribeUnfinished describes a client that hasn't finished, or returns "".
func (pool *Pool) DescribeUnfinished() string {
	if pool.Atlas.Excused() {
		return ""
	}
	for _, c := range pool.Clients {
		switch {
		case c.finished:
		case pool.Leader() == nil:
			return "there is no leader"
		default:
			return c.State()
		}
	}
	return ""
}

// ClientCrashPoints is like CrashPoints, but returns the moments after each step of a client, its outbox or its cursor.
func (pool *Pool) ClientCrashPoints() (all []plan.Point) {
	seen := make([]uint64, len(pool.Clients))
	pool.RunUntil(time.Duration(pool.Plan.Chaos), func() bool {
		for i, c := range pool.Clients {
			if c.up && c.steps != seen[i] {
				all = append(all, plan.Point{On: c.Name, At: plan.Span(pool.Now() + 1), Saving: c.saving != nil})
			}
			seen[i] = c.steps
		}
		return false
	})
	return slices.Compact(all)
}

// DescribeLaggingFeed describes a client that has not read and acknowledged its whole feed, or returns "". s is the leader.
func (pool *Pool) DescribeLaggingFeed(s *cluster.Server) string {
	for _, c := range pool.Clients {
		if !c.member || c.feed.ended {
			continue
		}
		a, _ := s.Machine.Chat().Attach(chat.DeviceID(c.dev.id))
		if due, reads := c.EventsDue(); reads && (c.feed.sub == 0 || c.cursor < due || a.Cursor < due) {
			return fmt.Sprintf("c%d has read %d of %d events and acknowledged %d (subscribed: %t)",
				c.Number, c.cursor, due, a.Cursor, c.feed.sub != 0)
		}
	}
	return ""
}

// IsUp reports whether the client is running.
func (c *Client) IsUp() bool { return c.up }

// IsMember reports whether the user believes that it is signed in.
func (c *Client) IsMember() bool { return c.member }

// HasFinished reports whether the user has reached the end of its script.
func (c *Client) HasFinished() bool { return c.finished }

// IsDone reports whether the user is signed in, has finished and waits for no response.
func (c *Client) IsDone() bool { return c.member && len(c.ops) == 0 && !c.asking && c.finished }

// IsResting reports whether the user is pausing between two operations.
func (c *Client) IsResting() bool { return c.resting }

// OpsBegun returns how many of the script's operations have been started.
func (c *Client) OpsBegun() int { return c.item }

// Cursor returns the number of the last feed event that the client has stored.
func (c *Client) Cursor() uint64 { return c.cursor }

// HasFeed reports whether a server has granted the client's feed.
func (c *Client) HasFeed() bool { return c.feed.sub != 0 }

// FeedServer returns the server that delivers the feed. HasFeed must be true.
func (c *Client) FeedServer() *cluster.Server { return c.feed.stream.server }

// Session returns the session machine, which is nil while the client is down.
func (c *Client) Session() *session.Client { return c.machine }

// DeviceID returns the ID of the client's current device.
func (c *Client) DeviceID() session.DeviceID { return c.dev.id }

// EndScript drops the operations that have not been started, and reports whether there were any.
func (c *Client) EndScript() bool {
	hadMore := c.item < len(c.script)
	c.script = c.script[:c.item]
	return hadMore
}
