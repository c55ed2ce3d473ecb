package replica

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/row"
)

// Replicas that have applied the same entries hold the same rows. Each save says what the rows come to,
// and no save spans an index divisible by Config.DigestEvery or an entry that says nothing, so that there
// replicas can compare. Each tells the others what its rows came to, and passes on what it has heard.
//
// Who differs from what a majority hold is wrong, and takes itself out (quarantine.go). Who has no digest to
// tell counts for nobody. Where a majority has told, they differ, and no digest has a majority, nobody knows
// who is right: writes stop, and the leader has them all compare again, until more is heard or all who differed agree.
//
// Rows that came in a snapshot say nothing of their own: they are as wrong as the sender's. So whoever has such
// rows is a copy, and says so, until a comparison has shown that others, too, hold the same. Copies that agree
// with an original add nothing to its voice, and those that agree with none have one together.

// Digests is what replicas' rows came to at an index.
type Digests struct {
	Index  raft.Index
	Of     []VoterDigest // by voter
	Answer bool          // it answers one that lacked some
}

// VoterDigest is what one replica's rows came to.
type VoterDigest struct {
	Voter  raft.ID
	Digest row.Digest
	Copy   bool // its rows came in a snapshot, and are not proven yet
}

// comparing is what was heard lately, oldest index first.
type comparing struct {
	list    []Digests     // Invariant: at most Limits.ComparedDigests, indexes grow
	split   bool          // nobody is known to be right …
	splitAt raft.Index    // … at this index, which stays in the list however old it gets; 0: none
	copy    bool          // the rows here are a copy, not proven yet
	mine    raft.Index    // the last one that this replica told of
	tellAt  time.Duration // … which is told again then …
	repeats int           // … having been told so many times more

	// Of the leader:
	asked bool          // somebody was refilled
	again time.Duration // not before
}

const (
	repeatAfter = time.Second // then twice as long, and so on
	maxRepeats  = 6
	splitEvery  = 5 * time.Second
)

// comparable says that replicas compare when they have applied e. Of terms that brought nothing but their
// first entries only the first compares: each comparison is a save, and after a row of elections that came
// to nothing all others would wait for them.
func (m *Machine) comparable(e *raft.Entry) bool {
	s := &m.store
	idle := s.idle != 0 && s.idle != e.Term
	s.idle = 0
	if e.Kind == raft.Noop {
		s.idle = e.Term
	}
	return e.Kind == raft.Noop && !idle || int(e.Index)%m.cfg.DigestEvery == 0
}

// compared notes what the rows here came to where all compare. It is told at once.
func (m *Machine) compared(now time.Duration, at raft.Index, digest row.Digest, out *Output) {
	// One that was left alone compares with itself: that ends what it knew of a split, and lets go what it set aside.
	if members := m.raft.MembersAt(at); m.unfit() || len(members.Servers) == 1 && members.Index == 0 {
		return
	}
	c := &m.comparing
	c.learn(at, VoterDigest{m.cfg.Raft.ID, digest, c.copy}, m.cfg.Raft.ID, m.cfg.Limits.ComparedDigests)
	d := c.at(at)
	if d == nil { // others are far ahead, and have forgotten it as well
		return
	}
	c.mine, c.repeats, c.tellAt = at, 0, now+repeatAfter
	m.tellDigests(d, out)
	m.compare(now, out)
	if split := c.at(c.splitAt); split != nil && split.Index < at { // for who has restarted since
		m.tellDigests(split, out)
	}
}

// punctuate has all replicas compare, when there is reason: the leader's chore.
func (m *Machine) punctuate(now time.Duration, out *Output) {
	c := &m.comparing
	if !m.leads() || !m.ready || now < c.again || !c.split && !c.asked {
		return
	}
	c.again, c.asked = now+splitEvery, false
	m.stepRaft(now, raft.Punctuate{}, out)
}

func (m *Machine) punctuateDeadline() time.Duration {
	if c := &m.comparing; m.leads() && m.ready && (c.split || c.asked) {
		return c.again
	}
	return never
}

// at gives what is known of an index; nil: nothing.
func (c *comparing) at(i raft.Index) *Digests {
	for k := len(c.list) - 1; k >= 0; k-- { // each step asks for one of the newest
		if c.list[k].Index == i {
			return &c.list[k]
		}
	}
	return nil
}

// learn notes a digest. Who was refilled holds something else than before, and only its own word says so.
func (c *comparing) learn(at raft.Index, v VoterDigest, from raft.ID, maxCompared int) {
	i, known := slices.BinarySearchFunc(c.list, at, func(d Digests, at raft.Index) int { return compareUint(uint64(d.Index), uint64(at)) })
	if !known {
		list := slices.Clone(c.list)
		if len(list) == maxCompared {
			oldest := int(flag(list[0].Index == c.splitAt))
			if i <= oldest {
				return // too old
			}
			list, i = slices.Delete(list, oldest, oldest+1), i-1
		}
		c.list = slices.Insert(list, i, Digests{Index: at})
	}
	d := &c.list[i]
	k, known := slices.BinarySearchFunc(d.Of, v.Voter, func(a VoterDigest, id raft.ID) int { return compareUint(uint64(a.Voter), uint64(id)) })
	d.Of = slices.Clone(d.Of) // messages and clones have the old one
	switch {
	case !known:
		d.Of = slices.Insert(d.Of, k, v)
	case from == v.Voter:
		d.Of[k] = v
	}
}

func (m *Machine) tellDigests(d *Digests, out *Output) {
	for _, id := range m.servers() {
		if id != m.cfg.Raft.ID {
			told := *d
			out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: id, Digests: &told})
		}
	}
}

// digestsTold takes what another replica knows, and tells it what it does not.
func (m *Machine) digestsTold(now time.Duration, from raft.ID, d *Digests, out *Output) {
	if len(d.Of) > raft.MaxServers {
		return
	}
	c := &m.comparing
	for _, v := range d.Of {
		if v.Voter != m.cfg.Raft.ID && m.raft.MembersAt(d.Index).Has(v.Voter) {
			c.learn(d.Index, v, from, m.cfg.Limits.ComparedDigests)
		}
	}
	if here := c.at(d.Index); here != nil && !d.Answer && len(here.Of) > len(d.Of) {
		more := *here
		more.Answer = true
		out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: from, Digests: &more})
	}
	m.compare(now, out)
}

// ofVoters gives the digests of those who voted at that index, and how many they were. Learners are judged, and have no voice.
// The result may be all itself, so callers only read it.
func (m *Machine) ofVoters(all *Digests) (*Digests, int) {
	c, voters := m.raft.MembersAt(all.Index), 0
	for i := range c.Servers {
		voters += int(flag(c.Votes(c.Servers[i].ID)))
	}
	learner := func(v VoterDigest) bool { return !c.Votes(v.Voter) }
	if !slices.ContainsFunc(all.Of, learner) {
		return all, voters
	}
	return &Digests{Index: all.Index, Of: slices.DeleteFunc(slices.Clone(all.Of), learner)}, voters
}

// agreement is what digests at one index come to.
type agreement struct {
	right  row.Digest // … which a majority of voices hold, if known
	known  bool
	proven bool // more than one voice holds it, or there is nobody else
	differ bool // there are several
}

// agree counts the voices of n voters. Originals that have not told are voices as well: they may say anything.
func (d *Digests) agree(n int) (a agreement) {
	voices := n
	for i, v := range d.Of {
		a.differ = a.differ || v.Digest != d.Of[0].Digest
		heard := slices.ContainsFunc(d.Of[:i], func(o VoterDigest) bool { return o.Digest == v.Digest })
		if v.Copy && (heard || d.originals(v.Digest) > 0) {
			voices-- // it adds nothing
		}
	}
	for _, v := range d.Of {
		if has := max(1, d.originals(v.Digest)); 2*has > voices {
			a.right, a.known, a.proven = v.Digest, true, has > 1 || len(d.Of) == n
		}
	}
	return a
}

// originals is how many hold a digest of their own.
func (d *Digests) originals(digest row.Digest) (n int) {
	for _, v := range d.Of {
		if v.Digest == digest && !v.Copy {
			n++
		}
	}
	return n
}

// heardAgain says that all voters of a split have told again in d. One may be missing if another had the same rows at the
// split, and is no copy now: those rows are still compared.
func (m *Machine) heardAgain(split, d *Digests) bool {
	members := m.raft.MembersAt(d.Index)
	return !slices.ContainsFunc(split.Of, func(v VoterDigest) bool {
		return members.Votes(v.Voter) && !slices.ContainsFunc(d.Of, func(o VoterDigest) bool {
			return o.Voter == v.Voter || !o.Copy && split.told(o.Voter, v.Digest)
		})
	})
}

func (d *Digests) told(voter raft.ID, digest row.Digest) bool {
	return slices.ContainsFunc(d.Of, func(v VoterDigest) bool { return v.Voter == voter && v.Digest == digest })
}

// compare draws the conclusions of what is known.
func (m *Machine) compare(now time.Duration, out *Output) {
	c := &m.comparing
	var split *Digests // where those who had told last differed, and nobody was known to be right
	for i := range c.list {
		d, n := m.ofVoters(&c.list[i])
		a := d.agree(n)
		if !a.known {
			switch {
			case a.differ && len(d.Of) > n/2:
				split = d
			case split != nil && !a.differ && m.heardAgain(split, d): // all of them agree now; others may be away
				split = nil
			}
			continue
		}
		split = nil
		for _, v := range c.list[i].Of {
			switch {
			case v.Voter != m.cfg.Raft.ID || m.unfit():
			case v.Digest != a.right:
				m.quarantine(now, d.Index, "its data differs from that of most other servers", out)
				return
			case a.proven && c.copy:
				c.copy, m.store.proven = false, true
			}
		}
	}
	if split != nil && !c.split {
		out.Notes = append(out.Notes, Note{Kind: Diverged, Index: c.list[len(c.list)-1].Index})
	}
	if c.split, c.splitAt = split != nil, 0; c.split {
		c.splitAt = split.Index
	}
}

// forget drops what was said of the rows here, which are others now.
func (c *comparing) forget(self raft.ID) {
	list := slices.Clone(c.list)
	for i := range list {
		list[i].Of = slices.DeleteFunc(slices.Clone(list[i].Of), func(v VoterDigest) bool { return v.Voter == self })
	}
	c.list, c.mine = slices.DeleteFunc(list, func(d Digests) bool { return len(d.Of) == 0 }), 0
}

// copied notes that the rows here came in a snapshot. They are to be compared soon.
func (m *Machine) copied(at raft.Index, out *Output) {
	m.comparing.forget(m.cfg.Raft.ID)
	m.comparing.copy, m.store.proven = true, false
	if m.role.Leader != 0 {
		out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: m.role.Leader, Refill: &Refill{At: at, Done: true}})
	}
}

// incomplete says that this replica's last digest is worth telling again: somebody has not been heard.
func (m *Machine) incomplete() bool {
	c := &m.comparing
	d := c.at(c.mine)
	return d != nil && c.repeats < maxRepeats && len(d.Of) < len(m.raft.MembersAt(d.Index).Servers)
}

// repeatDigests tells once more what may have been lost on its way.
func (m *Machine) repeatDigests(now time.Duration, out *Output) {
	c := &m.comparing
	if !m.incomplete() || now < c.tellAt {
		return
	}
	c.repeats++
	c.tellAt = now + repeatAfter<<c.repeats
	m.tellDigests(c.at(c.mine), out)
}

func (m *Machine) digestDeadline() time.Duration {
	if !m.incomplete() {
		return never
	}
	return m.comparing.tellAt
}
