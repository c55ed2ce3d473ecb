package session

import "time"

// The client adjusts its request timeout to each server.
//
// If a cluster needs longer than ClientConfig.Silence to commit, a fixed timeout makes the client retry every command,
// which adds load to servers that are already slow. The client therefore doubles a server's timeout whenever an attempt
// times out there, and halves it again when responses arrive quickly enough. The increase expires after
// slownessLifetime.
//
// The timeout only determines when the client retries. A retry carries the same command number, so the session table
// applies the command at most once however early or late the retry is sent.

// slowness is how much longer than ClientConfig.Silence an attempt waits for one server. Each server has its own, so a
// frozen server does not delay failover from the others.
type slowness struct {
	doublings int
	until     time.Duration // attempts sent after this time use the normal timeout again
}

const (
	// maxDoublings turns the default of 2 s into 16 s. A longer wait is unnecessary, because a late reply still counts.
	maxDoublings = 3
	// slownessLifetime is how long a timeout or a slow response affects later attempts.
	slownessLifetime = 30 * time.Second
)

func (s slowness) doublingsAt(sent time.Duration) int {
	if sent >= s.until {
		return 0
	}
	return s.doublings
}

// silentAt returns when an attempt at the current server times out.
func (c *Client) silentAt(sent time.Duration) time.Duration {
	return sent + c.cfg.Silence<<c.route.servers[c.route.server].slow.doublingsAt(sent)
}

// growSilence doubles the timeout for the current server after an attempt has timed out there.
func (c *Client) growSilence() {
	s := &c.route.servers[c.route.server].slow
	*s = slowness{min(s.doublingsAt(c.now)+1, maxDoublings), c.now + slownessLifetime}
}

// shrinkSilence halves a server's timeout for as long as the result is at least twice the latency of the command that
// has just completed.
func (c *Client) shrinkSilence(server int, sent time.Duration) {
	s := &c.route.servers[server].slow
	doublings := s.doublingsAt(sent)
	for doublings > 0 && c.cfg.Silence<<(doublings-1) >= 2*(c.now-sent) {
		doublings--
	}
	*s = slowness{}
	if doublings > 0 {
		*s = slowness{doublings, c.now + slownessLifetime}
	}
}
