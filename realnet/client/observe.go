package client

import (
	"errors"
	"sync/atomic"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

// Observation is one thing a client did or saw, as a recorder of histories needs it. Which fields
// count depends on Kind.
type Observation struct {
	Kind ObservationKind

	Op      uint64 // Called … Unsettled: the operation, unique in the process
	Device  session.DeviceID
	DSeq    uint64        // Called … LateAnswer, of commands
	Command chat.Command  // Called, of commands
	Query   replica.Query // Called, of reads
	Server  string        // Tried, FeedOpened
	Reply   replica.Reply // Answered, LateAnswer
	Why     string        // Failed, Unsettled, FeedClosed

	Feed  uint64 // FeedOpened … FeedClosed: one stretch of a feed on one server, unique in the process
	After uint64 // FeedOpened
	Push  *replica.Push
	N     uint64 // Pushed, Acked

}

// ObservationKind says what was observed.
type ObservationKind uint8

const (
	Called     ObservationKind = iota + 1 // a request is about to leave for the first time
	Tried                                 // one attempt leaves for Server
	Answered                              // decided: Reply, a refusal included
	Failed                                // certainly without a trace
	Unsettled                             // given up without knowing: Unknown until a LateAnswer
	LateAnswer                            // DSeq of Device got its answer after all
	FeedOpened                            // a feed runs, after After
	Pushed                                // a new event
	Acked                                 // events up to N are stored
	FeedClosed
)

// Numbers that are unique in the process.
var operationIDs, feedIDs atomic.Uint64

func (c *Client) record(o Observation) {
	if c.cfg.Record != nil {
		o.Device = c.cfg.Device
		c.cfg.Record(o)
	}
}

// observeSend tells the recorder of an attempt, and before the first of a number of the call.
func (c *Client) observeSend(s *session.ClientSend, o *op, call *replica.Call) {
	if c.cfg.Record == nil || o == nil || call.Stale { // a stale read promises no order
		return
	}
	if o.observe != 0 && o.dseq != s.DSeq && o.retried != nil { // E_RETRY, and now the next number
		c.record(Observation{Kind: Answered, Op: o.observe, DSeq: o.dseq, Reply: *o.retried})
		o.observe = 0
	}
	o.dseq = s.DSeq
	if o.observe == 0 {
		o.observe = operationIDs.Add(1)
		c.record(Observation{
			Kind: Called, Op: o.observe, DSeq: s.DSeq, Command: call.Command, Query: call.Query,
		})
	}
	c.record(Observation{Kind: Tried, Op: o.observe, DSeq: s.DSeq, Server: c.servers[s.Server].address})
}

// observeUnsentRetry records a Retry that gives its command up without an attempt. The next command reuses the number,
// and a recorder would otherwise take it for the same command.
func (c *Client) observeUnsentRetry(o *op, d *session.Outcome) {
	if o.observe != 0 || o.request.Retry == 0 || d.Reply.Class != session.NotApplied {
		return
	}
	if cmd, err := chat.DecodeCommand(d.Command); err == nil {
		o.observe = operationIDs.Add(1)
		c.record(Observation{Kind: Called, Op: o.observe, DSeq: d.DSeq, Command: cmd})
	}
}

func (c *Client) observeDone(o *op, out *Outcome) {
	if c.cfg.Record == nil || o.observe == 0 {
		return
	}
	ob := Observation{Kind: Answered, Op: o.observe, DSeq: out.DSeq, Reply: out.Reply}
	if out.Err != nil {
		ob.Kind, ob.Why = Failed, out.Err.Error()
	}
	if e := (*UnknownError)(nil); errors.As(out.Err, &e) {
		ob.Kind = Unsettled
	}
	c.record(ob)
}
