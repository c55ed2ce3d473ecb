package client

import (
	"errors"
	"slices"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/wire"
)

// A command is given up and voided, and then its own answer arrives. The Void brings the command's result, also to a
// client without a Store.
func TestVoidOvertakenByTheAnswerHasTheResult(t *testing.T) {
	t.Parallel()
	cluster := newFakeCluster(t, 1)
	c := newTestClient(t, Config{Servers: cluster.addresses()})
	var attempt uint64 // the last of the command
	cluster.setFault(func(_ int, call *replica.Call) fakeFault {
		if _, void := call.Command.(chat.Void); !void {
			attempt = call.ID
			return mute
		}
		late := cluster.devices[call.Device].replies[1]
		late.ID = attempt
		for stream := range cluster.streams {
			stream.send(&wire.ServerFrame{Replies: []*wire.Reply{wire.EncodeReply(&late, "")}})
		}
		return honest
	})
	outcome := make(chan Outcome, 1)
	for unknown := false; !unknown; { // the time may end before there is a connection
		c.Start(Request{Command: send("one"), Timeout: 50 * time.Millisecond, Done: func(o Outcome) { outcome <- o }})
		unknown = errors.As((<-outcome).Err, new(*UnknownError))
	}
	r, err := c.Void(t.Context(), 1)
	if err != nil || r.Code != string(session.SeqReused) || r.Result.Seq != 1 {
		t.Errorf("got %q with message number %d (%v), want E_SEQ_REUSED with 1", r.Code, r.Result.Seq, err)
	}
}

// A Retry that gives a command up without sending it again is recorded, because the next command reuses its number.
func TestUnsentRetryIsRecorded(t *testing.T) {
	t.Parallel()
	var kinds []ObservationKind
	c := &Client{cfg: Config{Record: func(o Observation) { kinds = append(kinds, o.Kind) }}}
	c.ops = map[uint64]*op{1: {request: Request{Retry: 7, Done: func(Outcome) {}}}}
	c.done(&session.Outcome{ID: 1, DSeq: 7, Command: chat.EncodeCommand(send("one")),
		Reply: session.Reply{Class: session.NotApplied, Code: string(session.Timeout)}})
	if !slices.Equal(kinds, []ObservationKind{Called, Failed}) {
		t.Errorf("recorded %v, want a call and its failure", kinds)
	}
}
