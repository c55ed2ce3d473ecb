package scenario

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/client"
)

// This file simulates the client of a degraded cluster. It runs the production state machines, with their retries,
// redirects and feed.

// sendAndRead sends a message, reads, and waits for the feed. It returns the problem, if there is one.
func (d *degradedScenario) sendAndRead() string {
	c := d.client
	d.w.AdvanceCallID()
	send := chat.Send{To: client.AccountName(c.Account), Body: fmt.Sprint("slow", d.w.LastCallID())}
	submit := func(done func(*replica.Reply, string)) { c.Submit(send, false, done) }
	if problem := d.call("send", d.timeToWrite(), submit); problem != "" {
		return problem
	}
	due, _ := c.EventsDue()
	if problem := d.read(); problem != "" {
		return problem
	}
	if !d.w.RunUntil(d.timeToFindServer(), func() bool { return c.Cursor() >= due }) {
		return fmt.Sprintf("the feed has delivered %d of %d events", c.Cursor(), due)
	}
	return ""
}

// read requires a linearizable read, which must not wait for any disk.
func (d *degradedScenario) read() string {
	return d.call("read", 2*d.WorstRoundTrip(), func(done func(*replica.Reply, string)) {
		d.client.AskQuery(replica.List{Limit: 1}, done)
	})
}

// timeToFindServer allows for one failed attempt on each server.
func (d *degradedScenario) timeToFindServer() time.Duration {
	return time.Duration(len(d.w.Servers)) * (healthyFailover + d.WorstRoundTrip())
}

// call waits for the outcome even if it is late, so that the next call does not queue behind it.
func (d *degradedScenario) call(what string, limit time.Duration, start func(done func(*replica.Reply, string))) string {
	w := d.w
	began := w.Now()
	problem := "no response"
	isDone := false
	start(func(r *replica.Reply, code string) {
		isDone = true
		problem = code
		if isLimit := code == string(chat.DailyLimit) || code == string(chat.QueueFull); isLimit && r != nil {
			problem = "" // the plan's settings reject the message, which takes a commit too
		}
	})
	w.RunUntil(d.timeToAdapt(), func() bool { return isDone })
	switch took := w.Now() - began; {
	case problem != "":
		return fmt.Sprintf("a %s failed: %s", what, problem)
	case took > limit+d.timeToFindServer():
		return fmt.Sprintf("a %s took %v", what, took)
	}
	return ""
}
