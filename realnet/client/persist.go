package client

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/watch"
)

// This file connects the client's session state machine to its Store. The state machine starts from the store's
// contents and saves its changes there. It is recreated when another process has written to the store. All of this runs
// on the client's owner goroutine.

// load creates the state machine from the store, either at startup or after another process has used the outbox.
func (c *Client) load(hold bool) error {
	var rec session.ClientRecovered
	if c.cfg.Store != nil {
		var err error
		if rec, err = c.cfg.Store.Load(); err != nil {
			return err
		}
	}
	var seed [8]byte
	if _, err := rand.Read(seed[:]); err != nil {
		return err
	}
	if c.machine != nil {
		rec.Server = c.machine.Server()
		rec.Current = c.machine.IsOutboxCurrent()
	}
	c.opened = c.opened || rec.NextDSeq > 1
	c.machine = session.NewClient(session.ClientConfig{
		Servers: len(c.servers), Seed: binary.LittleEndian.Uint64(seed[:]), Window: c.cfg.Window,
		Void: chat.EncodeCommand(chat.Void{}), Hold: hold, FollowRestore: c.cfg.FollowRestore,
		Date: time.Now().UnixMilli(),
		BoundToHistory: func(command []byte) bool {
			// The error can be ignored, because an undecodable command is never sent.
			cmd, _ := chat.DecodeCommand(command)
			return isUnsafeAfterRestore(cmd)
		},
	}, rec, c.owner.clock())
	return nil
}

// save makes the outbox durable. If another process has written to it first, that process's commands take precedence
// and the state machine is reloaded.
func (c *Client) save(save *session.Save) session.ClientInput {
	for _, line := range save.Add {
		if o := c.findRequest(line); o != nil && o.request.Key != "" {
			// startNamed has already checked that the store is an OutboxFile.
			c.cfg.Store.(*OutboxFile).assignKey(line.DSeq, o.request.Key)
		}
	}
	var err error
	// The state machine requests a Save after a cluster restore or rollback, even if the client has no store.
	if c.cfg.Store != nil {
		err = c.cfg.Store.Save(save, c.answers)
	}
	if errors.Is(err, ErrOutboxMoved) {
		err = c.reload()
		if err == nil {
			return session.Tick{}
		}
	}
	if err != nil {
		// Shut down, because the client can no longer promise that commands are durable.
		c.shut(err)
		return nil
	}
	c.followOutbox(save.Pos)
	for _, dseq := range save.Settle {
		delete(c.answers, dseq)
	}
	for _, line := range save.Add {
		if o := c.findRequest(line); o != nil {
			o.kept = line.DSeq
		}
	}
	return session.StoredOutbox{Seq: save.Seq}
}

// findRequest returns the request that submitted a command through the current state machine, or nil.
func (c *Client) findRequest(line session.Line) *op {
	for _, o := range c.ops {
		if o.command != nil && &o.command[0] == &line.Command[0] {
			return o
		}
	}
	return nil
}

// reload creates a new state machine and moves the old one's requests to it. Commands that are in the outbox are
// retried, and those not yet saved are submitted as new. Commands that another process has settled in the meantime are
// completed with the response from the outbox.
func (c *Client) reload() error {
	if err := c.load(false); err != nil {
		return err
	}
	clear(c.renumbered)
	c.stepFeeds(watch.Saw{Pos: replicaPos(c.machine.Pos())})
	crossings := c.watcher.HistorySwitches()
	crossed := c.followOutbox(c.machine.Pos())
	open := map[uint64]bool{}
	for _, line := range c.machine.Outbox() {
		open[line.DSeq] = true
	}
	old := c.ops
	c.ops = map[uint64]*op{}
	// Requests that are not in the outbox yet are restarted last, because adding one to the outbox may reload it again.
	var fresh []*op
	for _, id := range slices.Sorted(maps.Keys(old)) {
		o := old[id]
		n := max(o.kept, o.request.Void, o.request.Retry)
		switch {
		case n == 0:
			fresh = append(fresh, o)
			continue
		case crossed: // another process has renumbered the commands
			out := Outcome{DSeq: n, Err: &UnknownError{n, string(replica.WrongEpoch), nil}}
			c.observeDone(o, &out)
			o.request.done(out)
			continue
		case !open[n]:
			out := Outcome{DSeq: n, Err: &UnknownError{n, string(session.Window), nil}}
			c.fromOutbox(&out)
			c.observeDone(o, &out)
			o.request.done(out)
			continue
		case o.kept != 0:
			o.request.Retry = n
			o.request.Command = nil
		}
		c.start(o)
	}
	for _, o := range fresh {
		if (crossed || c.watcher.HistorySwitches() != crossings) && isUnsafeAfterRestore(o.request.Command) {
			o.request.done(Outcome{Err: &NotAppliedError{Code: string(session.Outdated)}})
			continue
		}
		c.start(o)
	}
	return nil
}

// fromOutbox fills in out with a stored response, such as one that another process received.
func (c *Client) fromOutbox(out *Outcome) {
	if c.cfg.Store == nil || out.DSeq == 0 {
		return
	}
	// A response that has just arrived is not in the store yet.
	answer, ok := c.answers[out.DSeq]
	if !ok {
		var err error
		if answer, ok, err = c.cfg.Store.Answer(out.DSeq); err != nil || !ok {
			return
		}
	}
	if r, err := decodeAnswer(answer); err == nil {
		out.Reply = r
		out.Err = nil
	}
}
