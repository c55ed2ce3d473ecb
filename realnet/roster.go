package realnet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"parley/core/raft"
	"parley/internal/disk"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/logfilter"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// roster is whom a server links with: the newest committed configuration that it has heard of, from its replica or in
// the handshake of a link, with the addresses that members have told since. It is never used for counting votes.
type roster struct {
	server  *Server
	members atomic.Pointer[raft.Members]
	peers   atomic.Pointer[map[raft.ID]*peer] // the map is never changed
	changed chan struct{}                     // cap 1: there is something to write down

	mu      sync.Mutex // held by who changes the roster, never while the disk works
	dialing bool
	senders sync.WaitGroup

	writing disk.Mutex
	written *raft.Members
}

// ErrRemoved says that a server is no member of its cluster any more.
var ErrRemoved = errors.New("this server was removed from its cluster")

func newRoster(s *Server) *roster {
	r := &roster{server: s, changed: make(chan struct{}, 1), written: s.home.Configuration()}
	r.members.Store(r.written)
	r.peers.Store(&map[raft.ID]*peer{})
	r.set(r.written)
	if s.cfg.Advertise != "" {
		r.written = nil
		r.move(s.home.ID, s.cfg.Advertise)
	}
	return r
}

func (r *roster) now() *raft.Members        { return r.members.Load() }
func (r *roster) peer(id raft.ID) *peer     { return (*r.peers.Load())[id] }
func (r *roster) address(id raft.ID) string { return r.now().Server(id).Address }

// adopt takes a committed configuration, if it is newer. The address that a member has told on a link
// that stands is newer still.
func (r *roster) adopt(c *raft.Members) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := r.now()
	if c.Index <= before.Index {
		return
	}
	c = c.Clone()
	c.Tickets = nil
	for i := range c.Servers {
		s := &c.Servers[i]
		known := before.Server(s.ID)
		p := r.peer(s.ID)
		if s.ID == r.server.home.ID || (p != nil && p.linked.Load() > 0) {
			s.Address = known.Address
		}
		s.Address = cmp.Or(s.Address, known.Address)
		s.Key = cmp.Or(s.Key, known.Key)
	}
	if c.String() != before.String() {
		r.server.log.Info("members changed", "members", c.String(), "index", c.Index)
	}
	r.set(c)
}

// move takes a member's own word on where it is.
func (r *roster) move(id raft.ID, address string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.now().Clone(); c.Has(id) && address != "" && address != r.address(id) {
		c.Servers[c.Place(id)].Address = address
		r.set(c)
	}
}

// set links with those who have come or moved, and no more with those who have gone.
func (r *roster) set(c *raft.Members) {
	before := r.members.Swap(c)
	peers := map[raft.ID]*peer{}
	for _, s := range c.Servers {
		switch p := r.peer(s.ID); {
		case s.ID == r.server.home.ID:
		case p == nil:
			peers[s.ID] = newPeer(r.server, s.ID)
			if r.dialing {
				peers[s.ID].quietUntil = r.server.now() + leaderlessFor
				peers[s.ID].start(&r.senders)
			}
		default:
			peers[s.ID] = p
			if s.Address != before.Server(s.ID).Address {
				r.server.log.Info("peer has a new address", "peer", NodeName(s.ID), "address", s.Address)
				p.redial()
			}
		}
	}
	for id, p := range *r.peers.Swap(&peers) {
		if peers[id] == nil {
			p.drop()
		}
	}
	r.server.forgetPages(c)
	select {
	case r.changed <- struct{}{}:
	default:
	}
}

func (r *roster) setDialing(on bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dialing = on
	for _, p := range *r.peers.Load() {
		if on {
			p.start(&r.senders)
		} else {
			p.drop()
		}
	}
}

// run dials the peers and writes down what changes, until ctx ends. It ends a server that was removed.
func (r *roster) run(ctx context.Context) {
	r.setDialing(true)
	again := time.NewTicker(keepEvery)
	defer again.Stop()
	for s, ended := r.server, false; !ended; {
		select {
		case <-r.changed:
		case <-again.C:
		case <-ctx.Done():
			ended = true // after one more write
		}
		removed := r.now().Removed(s.home.ID)
		if err := r.write(); err != nil && s.refusals.IsNews(rosterName, s.now()) {
			s.log.Warn("cannot save the members and their addresses", "err", err)
		}
		if removed {
			s.fail("serve as "+NodeName(s.home.ID), ErrRemoved)
		}
	}
	r.setDialing(false)
	r.senders.Wait()
}

func (r *roster) write() error {
	r.writing.Lock()
	defer r.writing.Unlock()
	if c := r.now(); c != r.written {
		if err := writeRoster(r.server.cfg.disk(), r.server.cfg.Dir, c, r.server.home.movedListen); err != nil {
			return err
		}
		r.written = c
	}
	return nil
}

// tell is what this server says of the members.
func (r *roster) tell() *wire.Roster {
	c := r.now().Clone()
	for i := range c.Servers {
		c.Servers[i].Key = raft.Key(r.server.keys.of(c.Servers[i].ID))
	}
	// Founders may have been given different ways to each other, through proxies for example. These hold until
	// something changes.
	if h := r.server.home; h.roster == nil && r.server.cfg.Advertise == "" && c.Index == 0 {
		c.Servers[c.Place(h.ID)].Address = ""
	}
	return &wire.Roster{Members: c.Encode(), Voucher: r.server.home.voucher()}
}

// hear takes what a server tells whose key was checked. In clear text anybody may have written it.
func (r *roster) hear(from raft.ID, key trust.Key, w *wire.Roster) error {
	if !fingerprint.Known(key) {
		return nil
	}
	c, err := raft.DecodeMembers(w.GetMembers())
	if c != nil {
		r.adopt(c)
		r.move(from, c.Server(from).Address)
	}
	return err
}

// hearNewcomer is hear for a server that has joined since this one last heard of the members. The secret alone does not
// make it one, as removed servers know that, too.
func (r *roster) hearNewcomer(from raft.ID, key trust.Key, w *wire.Roster) error {
	s := r.server
	if s.keys.vouched(w.GetVoucher(), from, key) {
		if err := r.hear(from, key, w); err != nil || r.peer(from) != nil {
			return err
		}
	}
	return fmt.Errorf("%v is not another member of cluster %s: members are %s",
		from, s.home.Name, listMembers(serversOf(r.now())))
}

// noteMembers passes on what the replica knows of the members, and tells clients of a change.
func (l *loop) noteMembers() {
	if c := l.machine.Members(); c.Index > l.roster.now().Index {
		l.roster.adopt(c)
	}
	if c := l.roster.now(); c != l.membersTold {
		l.membersTold = c
		for _, s := range l.conns {
			s.helloAgain()
		}
	}
}

// helloAgain tells a client that wants to hear of changes of new members, of a new feature level, or of
// another limit on files.
func (c *chatSession) helloAgain() {
	members := c.server.roster.now()
	level := c.server.level.Load()
	live := c.server.liveSettings()
	if c.membersTold != nil && (c.membersTold != members || c.levelTold != level || c.liveTold != live) {
		c.membersTold = members
		c.levelTold = level
		c.liveTold = live
		c.out.hello(c.server.publicHello())
	}
}

// forClients are the members, without one whose address a newer one has taken.
func (r *roster) forClients() (members []*wire.Member, index uint64) {
	c := r.now()
	for _, s := range c.Servers {
		members = slices.DeleteFunc(members, func(m *wire.Member) bool { return m.Address == s.Address })
		members = append(members,
			&wire.Member{Id: uint64(s.ID), Address: s.Address, Key: fingerprint.Bytes(r.server.keys.of(s.ID))})
	}
	return members, uint64(c.Index)
}

// leaderlessFor is how long there may be no leader before the log says so.
const leaderlessFor = 3 * time.Second

// noteLeaderless says once a minute that nobody leads, and who is missing.
func (l *loop) noteLeaderless() {
	if l.machine.Role().Leader != 0 {
		l.warnAt = 0
		return
	}
	now := l.now()
	if l.warnAt = cmp.Or(l.warnAt, now+leaderlessFor); now < l.warnAt {
		return
	}
	if l.machine.Status().Stalled > 0 { // it ignores its peers, who may well have a leader
		l.warnAt = 0
		return
	}
	var missing []Member
	alone := true
	for _, m := range serversOf(l.roster.now()) {
		switch p := l.roster.peer(m.ID); {
		case p == nil:
		case p.oneWay(): // there may well be a leader: watchLinks says why it is not heard
			l.warnAt = now + leaderlessFor
			return
		case p.main.linked.Load() == nil:
			missing = append(missing, m)
		default:
			alone = false
		}
	}
	l.warnAt = now + logfilter.Age
	text := "there is no leader: nothing is acknowledged until a majority of the voters run and reach each other"
	if alone && len(missing) > 0 {
		text += ". If the others run at new addresses, start this server once with --peer HOST:PORT of any of them"
	}
	l.log.Warn(text, "members", l.roster.now().String(), "no link with", listMembers(missing))
	l.noteAwaitedPeers(alone)
}
