package session

import (
	"slices"
	"time"
)

// ask is a read without an answer. It changes nothing, so any attempt's answer will do.
type ask struct {
	id       uint64
	query    []byte
	deadline time.Duration
	attempts []uint64 // the last maxReadAttempts
	due      bool
	probe    bool          // asks which number is free: stale_outbox.go
	hold     time.Duration // not sent before
	at       time.Duration // of the newest attempt
}

// maxReadAttempts is how many attempts of a read are remembered. A busy server answers the oldest first, and meanwhile
// the client tries all others, several a second if they are down. At that rate, this is enough for minutes.
const maxReadAttempts = 1024

func (a *ask) flying() bool { return !a.due }

// wakes says when time matters to a.
func (a *ask) wakes(c *Client) time.Duration {
	if a.flying() {
		return min(a.deadline, c.readSilentAt(a.at))
	}
	if wait := max(a.hold, c.route.pause); wait > c.now {
		return min(a.deadline, wait)
	}
	return a.deadline
}

// maxSlowReads is how often the wait for a read's answer may double.
const maxSlowReads = 3

// readSilentAt is silentAt for a read.
func (c *Client) readSilentAt(sent time.Duration) time.Duration {
	return max(c.silentAt(sent), sent+c.cfg.Silence<<c.slowReads)
}

// adaptSilence learns from the attempt that was answered. A server reads once for every attempt. If it is only slow, the
// needless attempts delay the next read, which is then repeated more often still.
func (c *Client) adaptSilence(a *ask, attempt uint64) {
	switch {
	case attempt != a.attempts[len(a.attempts)-1]:
		c.slowReads = min(c.slowReads+1, maxSlowReads)
	case c.now-a.at < c.cfg.Silence:
		c.slowReads = 0
	}
}

func (c *Client) ask(in Ask) {
	invariant(in.ID != 0, "an Ask without an ID")
	c.asks = append(c.asks, ask{id: in.ID, query: in.Query, deadline: c.until(in.Timeout), due: true})
}

func (c *Client) dispatchAsks(out *ClientOutput) {
	for i := range c.asks {
		a := &c.asks[i]
		if !a.due || a.hold > c.now || c.crossing == probing && !a.probe {
			continue
		}
		c.route.attempt++
		if len(a.attempts) == maxReadAttempts {
			a.attempts = slices.Delete(a.attempts, 0, 1)
		}
		a.attempts = append(a.attempts, c.route.attempt)
		a.due, a.at = false, c.now
		s := ClientSend{Server: c.route.server, ID: c.route.attempt, For: a.id, Query: a.query}
		s.MinPos, s.Anchor = c.Shown()
		if a.probe {
			s.DSeq, s.Command = probeNumber, c.cfg.Void
		}
		out.Sends = append(out.Sends, s)
	}
}

func (c *Client) expireAsks(out *ClientOutput) {
	c.asks = slices.DeleteFunc(c.asks, func(a ask) bool {
		late := a.deadline <= c.now
		if late {
			done(out, Outcome{ID: a.id, Reply: Reply{Code: string(Timeout), Pos: c.pos}})
		}
		return late
	})
}

func (c *Client) askAnswered(from int, r Reply, out *ClientOutput) {
	i := slices.IndexFunc(c.asks, func(a ask) bool { return slices.Contains(a.attempts, r.ID) })
	if i < 0 || r.Class == Unknown {
		return
	}
	a := &c.asks[i]
	if a.probe && (r.Class != NotApplied || !passing(r.Code)) {
		c.asks = slices.Delete(c.asks, i, i+1)
		c.probed(from, r, out)
		return
	}
	if r.Class != NotApplied || !passing(r.Code) {
		if r.Class != NotApplied {
			c.found(from, out)
			c.adaptSilence(a, r.ID)
		}
		done(out, Outcome{ID: a.id, Reply: r})
		c.asks = slices.Delete(c.asks, i, i+1)
		return
	}
	if a.due || r.ID != a.attempts[len(a.attempts)-1] {
		return
	}
	a.due = true
	c.askRefused(a, from, r, out)
}

// passing tells the refusals that will be over some time from those that need somebody's attention.
func passing(code string) bool {
	switch code {
	case string(NoSession), string(SeqGap), badPassword, otherHistory, olderServer:
		return false
	}
	return true
}

func (c *Client) askRefused(a *ask, from int, r Reply, out *ClientOutput) {
	if r.Code == notLeader {
		waits := c.route.waits
		c.redirect(from, r.Leader, out)
		if c.route.waits > waits { // the hint was of no use, and route.hold delays only commands
			a.hold = c.now + c.backoff(c.route.waits)
		}
		return
	}
	c.route.waits++
	a.hold = c.now + c.backoff(c.route.waits)
	if r.AfterMs > 0 {
		a.hold = c.now + time.Duration(min(r.AfterMs, 3600_000))*time.Millisecond
	}
	if r.Code == unavailable {
		c.failed(out)
		c.move(c.nextServer(from))
	}
}
