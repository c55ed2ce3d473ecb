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
	"parley/internal/sys/disk"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/logfilter"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// roster is the set of servers that this server links with. It is the newest committed configuration that the server
// has learnt, from its replica or from a link handshake, plus any addresses that members have reported since. It is
// never used to count votes.
type roster struct {
	server    *Server
	members   atomic.Pointer[raft.Members]
	peers     atomic.Pointer[map[raft.ID]*peer] // copied on write
	needsSave chan struct{}                     // capacity 1; signals that the member list needs saving

	mu        sync.Mutex // serialises changes; never held during disk I/O
	isDialing bool
	senders   sync.WaitGroup

	writeMu disk.Mutex
	saved   *raft.Members
}

// ErrRemoved means that a server is no longer a member of its cluster.
var ErrRemoved = errors.New("this server was removed from its cluster")

func newRoster(s *Server) *roster {
	r := &roster{server: s, needsSave: make(chan struct{}, 1), saved: s.home.Configuration()}
	r.members.Store(r.saved)
	r.peers.Store(&map[raft.ID]*peer{})
	r.set(r.saved)
	if s.cfg.Advertise != "" {
		r.saved = nil
		r.setAddress(s.home.ID, s.cfg.Advertise)
	}
	return r
}

func (r *roster) now() *raft.Members        { return r.members.Load() }
func (r *roster) peer(id raft.ID) *peer     { return (*r.peers.Load())[id] }
func (r *roster) address(id raft.ID) string { return r.now().Server(id).Address }

// adopt switches to a committed configuration if it is newer than the current one. It keeps this server's own address
// and those of peers with a live incoming link, which are more recent than the configuration's.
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

// setAddress updates a member's address to the one that the member itself has reported.
func (r *roster) setAddress(id raft.ID, address string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.now().Clone(); c.Has(id) && address != "" && address != r.address(id) {
		c.Servers[c.Place(id)].Address = address
		r.set(c)
	}
}

// set installs configuration c. It dials new peers, redials those whose address has changed, and drops removed ones.
// The caller holds r.mu, except during construction.
func (r *roster) set(c *raft.Members) {
	before := r.members.Swap(c)
	peers := map[raft.ID]*peer{}
	for _, s := range c.Servers {
		switch p := r.peer(s.ID); {
		case s.ID == r.server.home.ID:
		case p == nil:
			peers[s.ID] = newPeer(r.server, s.ID)
			if r.isDialing {
				peers[s.ID].quietUntil = r.server.now() + leaderlessFor
				peers[s.ID].start(&r.senders)
			}
		default:
			peers[s.ID] = p
			if s.Address != before.Server(s.ID).Address {
				r.server.log.Info("peer has a new address", "peer", serverdir.NodeName(s.ID), "address", s.Address)
				p.redial()
			}
		}
	}
	for id, p := range *r.peers.Swap(&peers) {
		if peers[id] == nil {
			p.drop()
		}
	}
	r.server.forgetWebAddresses(c)
	select {
	case r.needsSave <- struct{}{}:
	default:
	}
}

func (r *roster) setDialing(on bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isDialing = on
	for _, p := range *r.peers.Load() {
		if on {
			p.start(&r.senders)
		} else {
			p.drop()
		}
	}
}

// run dials the peers and saves the member list whenever it changes, until ctx is done. It stops the server if the
// server has been removed.
func (r *roster) run(ctx context.Context) {
	r.setDialing(true)
	again := time.NewTicker(keepEvery)
	defer again.Stop()
	for s, ended := r.server, false; !ended; {
		select {
		case <-r.needsSave:
		case <-again.C:
		case <-ctx.Done():
			ended = true // exit after one more write
		}
		removed := r.now().Removed(s.home.ID)
		if err := r.save(); err != nil && s.refusals.IsNews("save the members", s.now()) {
			s.log.Warn("cannot save the members and their addresses", "err", err)
		}
		if removed {
			s.fail("serve as "+serverdir.NodeName(s.home.ID), ErrRemoved)
		}
	}
	r.setDialing(false)
	r.senders.Wait()
}

func (r *roster) save() error {
	r.writeMu.Lock()
	defer r.writeMu.Unlock()
	if c := r.now(); c != r.saved {
		if err := serverdir.WriteRoster(r.server.cfg.disk(), r.server.cfg.Dir, c, r.server.home.MovedListen); err != nil {
			return err
		}
		r.saved = c
	}
	return nil
}

// tell returns the member list, with addresses and keys, to send to another server.
func (r *roster) tell() *wire.Roster {
	c := r.now().Clone()
	for i := range c.Servers {
		c.Servers[i].Key = raft.Key(r.server.keys.Of(c.Servers[i].ID))
	}
	// Founders may have been configured with different addresses for the same server, such as proxies. Omit this
	// server's address so that those stay in use until the member list changes.
	if h := r.server.home; !h.HasRosterFile() && r.server.cfg.Advertise == "" && c.Index == 0 {
		c.Servers[c.Place(h.ID)].Address = ""
	}
	return &wire.Roster{Members: c.Encode(), Voucher: r.server.home.Voucher()}
}

// hear adopts the member list that a peer has sent over TLS.
func (r *roster) hear(from raft.ID, w *wire.Roster) error {
	c, err := raft.DecodeMembers(w.GetMembers())
	if c != nil {
		r.adopt(c)
		r.setAddress(from, c.Server(from).Address)
	}
	return err
}

// hearNewcomer adopts the member list sent by a server that joined after this server's list was last updated. The
// sender needs a valid voucher, which is a signature chain that leads to a known member. Knowing the cluster secret
// doesn't prove membership, because removed servers know it too.
func (r *roster) hearNewcomer(from raft.ID, key trust.Key, w *wire.Roster) error {
	s := r.server
	if s.keys.VerifyVoucher(w.GetVoucher(), from, key) {
		if err := r.hear(from, w); err != nil || r.peer(from) != nil {
			return err
		}
	}
	return fmt.Errorf("%v is not another member of cluster %s: members are %s",
		from, s.home.Name, serverdir.ListMembers(serverdir.ServersOf(r.now())))
}

// noteMembers copies the replica's configuration to the member list if it is newer, and notifies clients of any change
// to the member list.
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

// helloAgain sends a new hello if the members, the feature level or the live settings have changed since the last one,
// and the client has asked for updates.
func (c *chatSession) helloAgain() {
	members := c.server.roster.now()
	level := uint32(c.server.levelInForce())
	live := c.server.liveSettings()
	if c.membersTold != nil && (c.membersTold != members || c.levelTold != level || c.liveTold != live) {
		c.membersTold = members
		c.levelTold = level
		c.liveTold = live
		c.out.hello(c.publicHello())
	}
}

// forClients returns the members to announce to clients, and the configuration's index. It omits a member whose address
// has been reused by a newer member.
func (r *roster) forClients() (members []*wire.Member, index uint64) {
	c := r.now()
	for _, s := range c.Servers {
		members = slices.DeleteFunc(members, func(m *wire.Member) bool { return m.Address == s.Address })
		members = append(members,
			&wire.Member{Id: uint64(s.ID), Address: s.Address, Key: fingerprint.Bytes(r.server.keys.Of(s.ID))})
	}
	return members, uint64(c.Index)
}

// leaderlessFor is how long the cluster may have no leader before a warning is logged.
const leaderlessFor = 3 * time.Second

// noteLeaderless logs a warning once a minute while there is no leader, and lists the unreachable members.
func (l *loop) noteLeaderless() {
	if l.machine.Role().Leader != 0 {
		l.warnAt = 0
		return
	}
	now := l.now()
	if l.warnAt = cmp.Or(l.warnAt, now+leaderlessFor); now < l.warnAt {
		return
	}
	// A server with a stalled disk ignores its peers, which may well have a leader.
	if l.machine.Status().Stalled > 0 {
		l.warnAt = 0
		return
	}
	var missing []serverdir.Member
	alone := true
	for _, m := range serverdir.ServersOf(l.roster.now()) {
		switch p := l.roster.peer(m.ID); {
		case p == nil:
		case p.isOneWay():
			// There may be a leader that can't reach this server. watchLinks warns about that.
			l.warnAt = now + leaderlessFor
			return
		case p.main.linked.Load() == nil:
			missing = append(missing, m)
		default:
			alone = false
		}
	}
	l.warnAt = now + logfilter.Age
	text := "there is no leader, so the cluster cannot accept messages until a majority of the voters are running and connected"
	if alone && len(missing) > 0 {
		text += ". If the others run at new addresses, start this server once with --peer HOST:PORT of any of them"
	}
	l.log.Warn(text, "members", l.roster.now().String(), "unreachable", serverdir.ListMembers(missing))
	l.logAwaitedPeers(alone)
}
