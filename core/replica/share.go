package replica

import (
	"time"

	"parley/core/chat"
)

// shares keep one account from using up a server's time. Taking turns is not enough for that: an account that always
// has work waiting keeps processors and disks busy, and then every step of another's request waits for them. So, while
// others use the cluster, an account that has had Config.Share percent of the time waits. Alone it may have all of it.
type shares struct {
	full   map[usage]time.Duration // when the bucket will be full again; looked up only
	active [2]lastRequest          // the last two accounts that asked for something, the latest first
	wake   time.Duration           // when the first of those who wait may go on; 0: nobody waits
}

// usage names a bucket. Each kind of work has its own, so an account that reads much can still send.
type usage struct {
	uid  chat.UID
	kind work
}

type work uint8

const (
	reading work = iota
	writing
	hashing
	loggingIn
	typing
	testingPush
	markingThreads
	postingAnywhere // the commands of a bot in the log. This bucket goes by cluster time
	broadcasting
	sendingLater // the scheduled messages of an account, when they are due
)

type lastRequest struct {
	uid chat.UID
	at  time.Duration
}

// A state machine cannot measure time, so work has fixed prices.
const (
	costOfRequest  = 30 * time.Microsecond
	costOfMessage  = 4 * time.Microsecond // that is read
	costOfName     = 200 * time.Nanosecond
	costOfReading  = 20 * time.Nanosecond // a byte
	costOfWriting  = 80 * time.Nanosecond // a byte
	costOfPassword = 30 * time.Millisecond

	smallCost   = time.Millisecond // less is free, if the account has nothing else open
	shareWindow = time.Second      // the share of so much time may be used at once; nobody waits longer at a time
	activeFor   = time.Minute      // after its last request
)

// saw notes that an account uses the cluster.
func (s *shares) saw(uid chat.UID, now time.Duration) {
	if uid == 0 {
		return
	}
	if s.active[0].uid != uid {
		s.active[1] = s.active[0]
	}
	s.active[0] = lastRequest{uid, now}
}

func (s *shares) alone(uid chat.UID, now time.Duration) bool {
	other := s.active[0]
	if other.uid == uid {
		other = s.active[1]
	}
	return other.uid == 0 || now > other.at+activeFor
}

// charge counts work that was done for a person.
func (m *Machine) charge(p *person, kind work, cost time.Duration) {
	s := &m.shares
	u := usage{p.who.uid, kind}
	small := cost < smallCost && p.open <= 1 && len(p.line) == 0
	isUnlimited := m.cfg.Share <= 0 || m.cfg.Share >= 100
	if isUnlimited || u.uid == 0 || small || s.alone(u.uid, m.now) {
		return
	}
	if s.full == nil || len(s.full) >= maxBuckets {
		s.full = map[usage]time.Duration{}
	}
	s.full[u] = min(max(s.full[u], m.now)+cost*100/time.Duration(m.cfg.Share), m.now+2*shareWindow)
}

// overShare says whether a person has to wait. Then Deadline knows until when.
func (m *Machine) overShare(p *person, kind work) bool {
	s := &m.shares
	until := s.full[usage{p.who.uid, kind}] - shareWindow
	if until <= m.now || m.resigning {
		return false
	}
	s.wake = min(s.deadline(), until)
	return true
}

func (s *shares) deadline() time.Duration {
	if s.wake == 0 {
		return never
	}
	return s.wake
}

// resumeShares lets those who wait try again, when the time of one of them has come. Commands try in every Step.
func (m *Machine) resumeShares() {
	if m.now < m.shares.deadline() {
		return
	}
	m.shares.wake = 0
	for i := range m.turns.people {
		if p := &m.turns.people[i]; p.paused {
			p.paused = false
			m.turns.enter(i)
		}
	}
}

// share takes those commands out of a batch that can be proposed now. The others wait until less of the same person is
// in the log: else everybody's next message would wait until all of that is on the disks.
func (m *Machine) share(batch []waiting) (now, later []waiting) {
	t := &m.turns
	n := 0
	for i := range batch {
		k := key{batch[i].call.Conn, batch[i].call.ID}
		if c, ok := t.tickets[k]; ok && !c.logged {
			p := &t.people[c.place]
			if p.behind = p.behind || (p.logged > 0 && p.logged+c.bytes > loggedEach) ||
				m.overShare(p, writing); p.behind {
				later = append(later, batch[i])
				continue
			}
			p.logged += c.bytes
			c.logged = true
			t.tickets[k] = c
		}
		batch[n] = batch[i]
		n++
	}
	for i := range later {
		t.people[t.tickets[key{later[i].call.Conn, later[i].call.ID}].place].behind = false
	}
	for i := range batch[:n] { // only now: commands that go together need one sync of the disk
		if c, ok := t.tickets[key{batch[i].call.Conn, batch[i].call.ID}]; ok {
			m.charge(&t.people[c.place], writing,
				costOfRequest+time.Duration(c.bytes+len(batch[i].evidence.Activity))*costOfWriting)
		}
	}
	clear(batch[n:])
	return batch[:n], later
}

// passwordsEach is how many passwords of one person may wait to be hashed: half of the shell's queue.
const passwordsEach = 8

// mayHash counts a call's password in, unless its person has had enough of them. Right passwords cost as
// much time as wrong ones.
func (m *Machine) mayHash(c *Call) bool {
	k := key{c.Conn, c.ID}
	ticket, ok := m.turns.tickets[k]
	if !ok || ticket.hashed || m.cfg.Share <= 0 {
		return true
	}
	p := &m.turns.people[ticket.place]
	if p.hashed >= passwordsEach || m.overShare(p, hashing) {
		return false
	}
	m.charge(p, hashing, costOfPassword)
	p.hashed++
	ticket.hashed = true
	m.turns.tickets[k] = ticket
	return true
}
