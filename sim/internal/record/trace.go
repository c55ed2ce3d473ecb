package record

import (
	"encoding/binary"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Trace is a hash over everything that happened: two runs of one plan must agree on it. It sees every
// event, what every step of a server asks for, word by word, what every save comes to, and the whole
// state of every client after each step, of every server at the end.
type Trace uint64

func (t *Trace) Add(values ...uint64) {
	for _, v := range values {
		*t = Trace(plan.Mix(uint64(*t) ^ v))
	}
}

func (t *Trace) text(s string) { t.Add(uint64(len(s)), plan.HashText(s)) }

// Event adds an event, whose ID is the hash of its name plus its target.
func (t *Trace) Event(at time.Duration, id uint64) { t.Add(uint64(at), id) }

func (t *Trace) Step(s *view.Server) {
	st, o := &s.Status, &s.Out
	t.Add(uint64(st.Applied)<<32|uint64(st.Raft.Commit), uint64(st.Raft.Role.Term)<<8|uint64(st.Raft.Role.Kind),
		uint64(s.Deadline))
	// What there is nothing of needs no word: the counts tell.
	t.Add(uint64(len(o.Sends))<<48|uint64(len(o.Replies))<<32|uint64(len(o.Pushes))<<16|uint64(len(o.Closings)),
		uint64(len(o.Attached))<<48|uint64(len(o.Fetches))<<32|uint64(len(o.Exports))<<16|uint64(len(o.Notes)),
		uint64(len(o.Verifies))<<32|uint64(len(o.Hashes))<<16|uint64(len(o.Forget)))
	for i := range o.Sends {
		t.message(&o.Sends[i])
	}
	if o.Save != nil {
		t.save(o.Save)
	}
	t.toClients(o)
	t.toShell(o)
}

// message goes by the chains of entries, which cover their data.
func (t *Trace) message(p *replica.PeerMessage) {
	t.Add(uint64(p.From)<<8 | uint64(p.To))
	if m := p.Raft; m != nil {
		t.Add(uint64(m.Kind)<<16|bit(m.Reject)<<8|bit(m.Transfer), uint64(m.Term), uint64(m.Index), uint64(m.LogTerm),
			uint64(m.Commit), m.Round, m.ReadID, uint64(len(m.Entries)))
		t.chain(m.Chain)
		if n := len(m.Entries); n > 0 {
			t.chain(m.Entries[n-1].Chain)
		}
		for _, id := range m.Order {
			t.Add(uint64(id))
		}
	}
	if p.Presence != nil {
		for _, id := range p.Presence.Lost {
			t.Add(uint64(id))
		}
		for i := range p.Presence.Items {
			item := &p.Presence.Items[i]
			t.Add(binary.BigEndian.Uint64(item.Device[:8]), item.Epoch, item.Cursor, uint64(len(item.Marks)))
		}
	}
	if c := p.Chunk; c != nil {
		t.Add(uint64(c.Mark.Index), c.Size, c.Offset, uint64(c.Term), uint64(len(c.Data)), binary.BigEndian.Uint64(c.Whole[:8]))
	}
	if a := p.ChunkAck; a != nil {
		t.Add(uint64(a.Mark.Index), a.Next, bit(a.Done)|bit(a.Refused)<<1, uint64(a.By), binary.BigEndian.Uint64(a.Whole[:8]))
	}
	if d := p.Digests; d != nil {
		t.Add(uint64(d.Index), bit(d.Answer))
		for _, v := range d.Of {
			t.Add(uint64(v.Voter), v.Digest[0], bit(v.Copy))
		}
	}
	if q := p.Missing; q != nil {
		t.Add(uint64(q.From))
	}
	if e := p.Entries; e != nil {
		t.Add(uint64(e.From), uint64(len(e.List)), bit(e.Gone))
	}
	if o := p.Operator; o != nil {
		t.Add(o.Seq)
	}
	if r := p.Change; r != nil {
		t.Add(r.Nonce, uint64(r.Change.Kind), bit(r.Change.Ready))
	}
	if a := p.Changed; a != nil {
		t.Add(a.Nonce, uint64(a.Class), uint64(a.Index))
	}
	if y := p.Typist; y != nil {
		t.Add(uint64(y.Conversation), y.Root, uint64(y.UID))
	}
	if c := p.Clock; c != nil {
		t.Add(c.Round, uint64(c.Date), bit(c.Answer))
	}
	if r := p.Files; r != nil {
		t.Add(r.Boot, r.Seq, uint64(r.Applied), uint64(len(r.Lacks)), uint64(len(r.Holds)), uint64(len(r.Put)))
	}
	if r := p.Reserve; r != nil {
		t.Add(r.Key)
	}
	if r := p.Relay; r != nil {
		if r.Post != nil {
			t.Add(binary.BigEndian.Uint64(r.Post.Key[:8]), r.Post.Since)
			t.text(r.Post.Body)
		}
		for i := range r.Messages {
			t.Add(uint64(r.Messages[i].Conversation), r.Messages[i].Seq)
		}
	}
	if r := p.Refill; r != nil {
		t.Add(uint64(r.At), bit(r.Done))
	}
}

func (t *Trace) chain(c raft.Chain) { t.Add(binary.BigEndian.Uint64(c[:8])) }

// save goes without the rows: what they come to is in what the disk says of the save.
func (t *Trace) save(s *store.Save) {
	t.Add(s.Seq, uint64(s.CutFrom), uint64(len(s.Append)), uint64(s.Applied), uint64(len(s.Effects)), uint64(s.Compact), uint64(len(s.Mend)),
		bit(s.Condemn), bit(s.Proven))
	if s.Hard != nil {
		t.Add(uint64(s.Hard.Term), uint64(s.Hard.Vote), uint64(s.Hard.Commit))
	}
	if n := len(s.Append); n > 0 {
		t.chain(s.Append[n-1].Chain)
	}
	if s.Install != nil {
		t.Add(uint64(s.Install.Mark.Index), s.Install.Size)
	}
}

func (t *Trace) Saved(s *store.Saved) { t.Add(s.Seq, s.Digest[0], uint64(len(s.Hot))) }

func (t *Trace) toClients(o *replica.Output) {
	for i := range o.Attached {
		a := &o.Attached[i]
		t.Add(uint64(a.Conn), a.Sub, uint64(a.UID), a.After, uint64(a.Pos.Index))
	}
	for i := range o.Pushes {
		p := &o.Pushes[i]
		t.Add(uint64(p.Conn), p.Sub, uint64(p.Event.Account), p.Event.N, uint64(p.Event.Kind), p.Event.Index, p.Event.From, p.Event.To,
			uint64(p.Pos.Index))
		if p.Message != nil {
			t.Add(p.Message.Seq, uint64(p.Message.Time), uint64(p.Message.Date))
			t.text(p.Message.Body)
		}
	}
	for i := range o.Replies {
		r := &o.Replies[i]
		t.Add(uint64(r.Conn), r.ID, uint64(r.Class), uint64(r.Pos.Index), uint64(r.Leader), uint64(r.AfterMs), r.Expected, bit(r.Replayed),
			uint64(r.Result.UID), r.Result.Cursor, r.Result.Queued, uint64(r.Result.Conversation))
		t.text(r.Code)
		t.answer(r)
	}
	for i := range o.Closings {
		c := &o.Closings[i]
		t.Add(uint64(c.Conn), c.Sub, uint64(c.Why), uint64(c.Pos.Index))
		t.text(c.By)
	}
}

// answer is what a query found.
func (t *Trace) answer(r *replica.Reply) {
	if r.Page != nil {
		for _, name := range r.Page.Names {
			t.text(name)
		}
	}
	if r.Thread != nil {
		t.Add(r.Thread.Last, uint64(len(r.Thread.Messages)))
		for i := range r.Thread.Messages {
			m := &r.Thread.Messages[i]
			t.Add(m.Seq, binary.BigEndian.Uint64(m.Chain[:8])) // which covers the body
		}
	}
	if id := r.Identity; id != nil {
		t.Add(uint64(id.UID), id.Epoch, id.Cursor, id.Queued)
		t.text(id.Name)
	}
}

func (t *Trace) toShell(o *replica.Output) {
	for i := range o.Fetches {
		t.Add(o.Fetches[i].ID, uint64(o.Fetches[i].At), uint64(len(o.Fetches[i].Ranges)))
	}
	for i := range o.FileJobs {
		j := &o.FileJobs[i]
		t.Add(j.ID, uint64(j.Kind), uint64(j.Key.ID), uint64(j.From))
	}
	for i := range o.Notifications {
		n := &o.Notifications[i]
		t.Add(n.ID, uint64(n.Content.Kind), n.Content.Index, n.Content.Badge, bit(n.Short))
		t.text(n.Endpoint)
		t.text(n.Content.Text)
	}
	for i := range o.Mails {
		m := &o.Mails[i]
		t.Add(m.ID, m.Entry, uint64(m.Account), uint64(len(m.Missed)))
	}
	if p := o.Purge; p != nil {
		t.Add(uint64(p.Through))
	}
	t.Add(o.Exports...)
	for i := range o.Loads {
		t.Add(o.Loads[i].Spool, uint64(o.Loads[i].Peer), o.Loads[i].Offset)
	}
	t.Add(o.Drops...)
	for i := range o.Stages {
		t.Add(uint64(o.Stages[i].Snapshot.Mark.Index), o.Stages[i].Offset, uint64(len(o.Stages[i].Data)))
	}
	for i := range o.Verifies {
		t.Add(o.Verifies[i].ID, uint64(o.Verifies[i].Conn), o.Verifies[i].Call)
		t.text(o.Verifies[i].Hash)
	}
	for i := range o.Hashes {
		t.Add(o.Hashes[i].ID, uint64(o.Hashes[i].Conn), o.Hashes[i].Call)
	}
	for i := range o.Forget {
		t.Add(uint64(o.Forget[i].Conn), o.Forget[i].Call)
	}
	for i := range o.Notes {
		n := &o.Notes[i]
		t.Add(uint64(n.Kind), uint64(n.Peer), uint64(n.Term), uint64(n.Index))
		t.text(n.Name)
	}
}

// End looks into everybody once.
func (t *Trace) End(servers []*view.Server) {
	for _, s := range servers {
		if s.Up {
			t.Add(s.Machine.Hash())
		}
		t.Add(s.Disk.Digest[0], s.Disk.Seq)
	}
}

func bit(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}
