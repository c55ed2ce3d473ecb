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

// The client's machine and its Store: the machine begins with what the store holds, and each of its steps is saved
// there. It begins again when another process has used the store. All of this runs on the client's owner.

// load makes a machine: the first, or another because a second process has used the outbox.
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
		rec.Current = c.machine.Current()
	}
	c.opened = c.opened || rec.NextDSeq > 1
	c.machine = session.NewClient(session.ClientConfig{
		Servers: len(c.servers), Seed: binary.LittleEndian.Uint64(seed[:]), Window: c.cfg.Window, Adaptive: true,
		Void: chat.EncodeCommand(chat.Void{}), Hold: hold, FollowRestore: c.cfg.FollowRestore,
		Date: time.Now().UnixMilli(),
		BoundToHistory: func(command []byte) bool {
			cmd, _ := chat.DecodeCommand(command) // one that cannot be read is never sent
			return boundToHistory(cmd)
		},
	}, rec, c.owner.clock())
	return nil
}

// save makes the outbox durable. If another process was there first, its lines go first, and the
// machine starts anew.
func (c *Client) save(save *session.Save) session.ClientInput {
	for _, line := range save.Add {
		if o := c.opOf(line); o != nil && o.request.Key != "" {
			c.cfg.Store.(*OutboxFile).name(line.DSeq, o.request.Key) // startNamed has seen that it is one
		}
	}
	var err error
	if c.cfg.Store != nil { // a new history is saved in any case
		err = c.cfg.Store.Save(save, c.answers)
	}
	if errors.Is(err, ErrOutboxMoved) {
		err = c.reload()
		if err == nil {
			return session.Tick{}
		}
	}
	if err != nil {
		c.shut(err) // nobody can be told any more that a command is safe
		return nil
	}
	c.followOutbox(save.Pos)
	for _, dseq := range save.Settle {
		delete(c.answers, dseq)
	}
	for _, line := range save.Add {
		if o := c.opOf(line); o != nil {
			o.kept = line.DSeq
		}
	}
	return session.StoredOutbox{Seq: save.Seq}
}

// opOf finds who waits for a command that was given in this life.
func (c *Client) opOf(line session.Line) *op {
	for _, o := range c.ops {
		if o.command != nil && &o.command[0] == &line.Command[0] {
			return o
		}
	}
	return nil
}

// reload makes a new machine and gives it what the old one had: what is in the outbox is taken up
// again, what is not there yet asked for as if for the first time, and what another process has
// settled meanwhile is answered from the outbox.
func (c *Client) reload() error {
	if err := c.load(false); err != nil {
		return err
	}
	clear(c.renumbered)
	c.stepFeeds(watch.Saw{Pos: replicaPos(c.machine.Pos())})
	crossings := c.watcher.Crossings()
	crossed := c.followOutbox(c.machine.Pos())
	open := map[uint64]bool{}
	for _, line := range c.machine.Outbox() {
		open[line.DSeq] = true
	}
	old := c.ops
	c.ops = map[uint64]*op{}
	var fresh []*op // they come last, as each may cause another reload
	for _, id := range slices.Sorted(maps.Keys(old)) {
		o := old[id]
		n := max(o.kept, o.request.Void, o.request.Retry)
		switch {
		case n == 0:
			fresh = append(fresh, o)
			continue
		case crossed: // another process has numbered the lines anew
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
		if (crossed || c.watcher.Crossings() != crossings) && boundToHistory(o.request.Command) {
			o.request.done(Outcome{Err: &NotAppliedError{Code: string(session.Outdated)}})
			continue
		}
		c.start(o)
	}
	return nil
}

// fromOutbox looks for an answer that another process was told.
func (c *Client) fromOutbox(out *Outcome) {
	if c.cfg.Store == nil || out.DSeq == 0 {
		return
	}
	answer, ok := c.answers[out.DSeq] // it may have come just now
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
