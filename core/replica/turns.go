package replica

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/session"
)

// turns serve many people side by side, however much one of them asks for. A person is an account with all its devices
// and connections; those who have not logged in count by their address.
//
// Everybody may have so many requests open, and so many bytes of long answers on their way, but never more than what
// is still free for the others: so there is room for the next one, whoever came before. Reads wait in one line for each
// person, and the lines are served in turn, a little at a time: whoever comes with one question waits for a few
// milliseconds of others' reads, not for all that they have asked.
type turns struct {
	people  []person       // a place is used again when nothing is open
	free    []int          // places in people
	places  map[who]int    // looked up only
	tickets map[key]ticket // calls without an answer; looked up only
	ring    []int          // who has a read waiting and may go on, next first

	open    int // calls without an answer …
	said    int // … and the bytes of the commands among them
	loading int // messages being read from the store
	owed    int // bytes of long answers: being read, or not yet taken by their clients

	untaken []untaken // long answers that clients have not taken, oldest first
	stuck   bool      // the first in the ring waits for the store or for memory …
	short   bool      // … namely for memory
}

// who is one person.
type who struct {
	uid    chat.UID
	origin string // of a stranger
}

type person struct {
	who                       who
	open, said, loading, owed int // see turns
	line                      []turn
	waiting                   bool // in the ring
	logged                    int  // bytes of commands on their way through the log …
	behind                    bool // … and another waits until fewer are: so do those that came after it
	paused                    bool // reads wait for the person's share of the time
	hashed                    int  // open calls with a password
}

// key names a call.
type key struct {
	conn Conn
	id   uint64
}

type ticket struct {
	place  int
	bytes  int  // of a command
	logged bool // it is proposed
	hashed bool // its password has a place in the queue
}

type untaken struct {
	key   key
	place int
	bytes int
	since time.Duration
	cut   bool // its connection is to end
}

// turn is a read that waits: a query, events for a feed, or the rest of either.
type turn struct {
	call *Call
	load *load
	rest *fetch
}

// What one person may have in the works. Small requests go side by side, long ones one after the other.
const (
	loadingEach = 64        // messages being read from the store, or one page …
	loadingAll  = 1024      // … and of all people
	loggedEach  = 256 << 10 // bytes of commands in the log and not committed, or one command

	pieceBytes = 256 << 10
	stepEffort = 512  // about as many microseconds of reading in one Step: others wait meanwhile
	shareOfOne = 8    // a person gets at most one of so many parts of the whole
	perName    = 64   // bytes of a name in an answer, about
	perMessage = 128  // bytes of a message beside its body, about
	longShare  = 8192 // answers below so small a part of it are not counted
	openShare  = 16   // … and of so many parts of all requests
	saidShare  = 4    // commands get one of so many parts of the memory for answers
)

// person gives somebody's place.
func (t *turns) person(w who) int {
	if i, ok := t.places[w]; ok {
		return i
	}
	if t.places == nil {
		t.places = map[who]int{}
		t.tickets = map[key]ticket{}
	}
	i := len(t.people)
	if n := len(t.free); n > 0 {
		i = t.free[n-1]
		t.free = t.free[:n-1]
		t.people[i] = person{who: w}
	} else {
		t.people = append(t.people, person{who: w})
	}
	t.places[w] = i
	return i
}

// leave gives a place back when nothing is open there.
func (t *turns) leave(i int) {
	p := &t.people[i]
	isIdle := p.open == 0 && len(p.line) == 0 && !p.hasReadUnderWay() && !p.waiting
	if at, ok := t.places[p.who]; ok && at == i && isIdle {
		delete(t.places, p.who)
		t.people[i] = person{}
		t.free = append(t.free, i)
	}
}

// hasReadUnderWay says that the store is reading for p, or that p's client has yet to take a long answer.
func (p *person) hasReadUnderWay() bool { return p.loading != 0 || p.owed != 0 }

// asks counts a call in. why: there are too many already; known: it is open, and one answer will do.
func (t *turns) asks(w who, k key, bytes int, cfg *Config) (why string, known bool) {
	if _, known = t.tickets[k]; known {
		return "", true
	}
	i := t.person(w)
	p := &t.people[i]
	saidInAll := cfg.AnswerBytes / saidShare
	switch {
	case p.open >= min(cfg.OpenCalls, openShare*cfg.OpenCalls-t.open):
		why = fmt.Sprintf("%d of this account's requests wait for an answer, of %d in all (--requests)", p.open, t.open)
	case p.open > 0 && p.said+bytes > min(saidInAll/shareOfOne, saidInAll-t.said):
		why = fmt.Sprintf("%d bytes of this account's messages wait to be stored, of %d in all (--answers)",
			p.said, t.said)
	default:
		p.open++
		p.said += bytes
		t.open++
		t.said += bytes
		t.tickets[k] = ticket{place: i, bytes: bytes}
		return "", false
	}
	t.leave(i)
	return why, false
}

// answered counts a call out.
func (t *turns) answered(k key) {
	c, ok := t.tickets[k]
	if !ok {
		return
	}
	delete(t.tickets, k)
	p := &t.people[c.place]
	if c.logged {
		p.logged -= c.bytes
	}
	if c.hashed {
		p.hashed--
	}
	p.open--
	p.said -= c.bytes
	t.open--
	t.said -= c.bytes
	t.leave(c.place)
}

// line puts a read behind the others of its person, or before them: it has begun.
func (t *turns) line(i int, r turn) {
	p := &t.people[i]
	if r.rest != nil {
		p.line = append([]turn{r}, p.line...)
	} else {
		p.line = append(p.line, r)
	}
	t.enter(i)
}

// enter lets a person have a turn, if there is something to be read.
func (t *turns) enter(i int) {
	if p := &t.people[i]; !p.waiting && len(p.line) > 0 {
		p.waiting = true
		t.stuck = false
		t.ring = append(t.ring, i)
	}
}

// owes notes that so many bytes more, or fewer, are kept for a person.
func (t *turns) owes(i, bytes int) {
	t.people[i].owed += bytes
	t.owed += bytes
	if bytes < 0 {
		t.stuck = false
		t.enter(i)
		t.leave(i)
	}
}

// loads notes that so many messages more, or fewer, are being read for a person.
func (t *turns) loads(i, messages int) {
	t.people[i].loading += messages
	t.loading += messages
	if messages < 0 {
		t.stuck = false
		t.enter(i)
		t.leave(i)
	}
}

// standing says whether somebody's next read may begin.
type standing uint8

const (
	may     standing = iota
	crowded          // the person has enough in the works: something of it will end, and then it is in the ring again
	noStore          // all have
	noRoom           // there is no memory for the answer
)

// judge says whether a read of so many messages and bytes may begin. One that is larger than what is
// allowed goes alone.
func (t *turns) judge(i, messages, bytes int, cfg *Config) standing {
	p := &t.people[i]
	switch {
	case p.loading > 0 && p.loading+messages > loadingEach,
		p.owed > 0 && bytes > 0 && p.owed+bytes > min(cfg.AnswerBytes/shareOfOne, cfg.AnswerBytes-t.owed):
		return crowded
	case t.owed > 0 && bytes > 0 && t.owed+bytes > cfg.AnswerBytes:
		return noRoom
	case t.loading > 0 && t.loading+messages > loadingAll:
		return noStore
	}
	return may
}

// who tells whom a call counts for.
func (m *Machine) who(c *Call) who {
	if !m.unfit() && m.sessions.Authenticate(c.Device, c.Token) == session.Known {
		if uid, _, open := m.chat.DeviceState(chat.DeviceID(c.Device)); open {
			return who{uid: uid}
		}
	}
	if c.Bot && !m.unfit() {
		if uid, code := m.access(c); code == chat.OK {
			return who{uid: uid}
		}
	}
	return who{origin: c.Origin}
}

// takeTurns reads for people in turn, until enough is done for one Step. Whoever comes behind one that waits for memory
// has a turn if that needs none: what has begun must end, as it holds some.
func (m *Machine) takeTurns(now time.Duration, out *Output) {
	t := &m.turns
	short := false
	at := 0 // those before at wait for memory
	for effort := 0; !t.stuck && m.fatal == ""; {
		if at == len(t.ring) {
			t.stuck = short
			t.short = short
			break
		}
		if effort >= stepEffort {
			break
		}
		i := t.ring[at]
		p := &t.people[i]
		r := p.line[0]
		messages, bytes := m.price(&r)
		s := noRoom
		if p.paused = m.overShare(p, reading); p.paused {
			s = crowded
		} else if !short || bytes == 0 {
			s = t.judge(i, messages, bytes, &m.cfg)
		}
		switch {
		case s == noStore:
			t.stuck = true
			t.short = short
			continue
		case m.resigning && s != may:
			m.sendAway(i, out)
			continue
		case s == noRoom:
			short = true
			at++
			continue
		}
		t.ring = slices.Delete(t.ring, at, at+1)
		p.waiting = false
		if s == crowded {
			continue
		}
		p.line = p.line[1:]
		effort += 1 + messages/4
		m.charge(p, reading, costOfRequest)
		owed := t.owed
		m.read(i, &r, messages, bytes, out)
		t.enter(i)
		t.leave(i)
		if t.owed < owed {
			short = false
			at = 0
		}
	}
	m.cutIdle(now, out)
}

// turnDeadline is now if somebody could go on, else when a connection that takes nothing is to end.
func (m *Machine) turnDeadline() time.Duration {
	t := &m.turns
	if len(t.ring) > 0 && !t.stuck {
		return m.now
	}
	d := never
	for i := range t.untaken {
		d = min(d, m.takeBy(&t.untaken[i]))
	}
	return d
}

// takeBy is how long a client has to take an answer: for ever, unless somebody waits for the memory. Other devices of
// the same account wait longer: the link may be slow.
func (m *Machine) takeBy(u *untaken) time.Duration {
	t := &m.turns
	p := &t.people[u.place]
	switch {
	case u.cut:
		return never
	case len(t.ring) > 0 && t.stuck && t.short:
		return u.since + m.cfg.TakeWithin
	case len(p.line) > 0 && !p.waiting && !p.paused && p.loading == 0:
		return u.since + 6*m.cfg.TakeWithin
	}
	return never
}

// cutIdle ends a connection that takes no answers while somebody waits for the memory: of those who had time, the one
// of who holds most.
func (m *Machine) cutIdle(now time.Duration, out *Output) {
	t := &m.turns
	worst := -1
	for i := range t.untaken {
		if u := &t.untaken[i]; m.takeBy(u) <= now &&
			(worst < 0 || t.people[u.place].owed > t.people[t.untaken[worst].place].owed) {
			worst = i
		}
	}
	if worst < 0 {
		return
	}
	conn := t.untaken[worst].key.conn
	for i := range t.untaken {
		t.untaken[i].cut = t.untaken[i].cut || t.untaken[i].key.conn == conn
	}
	out.Cuts = append(out.Cuts, conn)
}

// price is about how many messages a read gets from the store next, and the most bytes that its answer may have.
func (m *Machine) price(r *turn) (messages, bytes int) {
	switch {
	case r.rest != nil: // its bytes are counted
		return min(len(r.rest.left), r.rest.atOnce()), 0
	case r.load != nil:
		n := int(r.load.load.To - r.load.load.From + 1)
		return min(n, loadingEach), n * m.longestMessage()
	}
	return r.call.Query.price(m)
}

// longestMessage is how many bytes one message may take in an answer.
func (m *Machine) longestMessage() int { return m.chat.LongestBody() + perMessage }

// read does what has its turn.
func (m *Machine) read(i int, r *turn, messages, bytes int, out *Output) {
	f := fetch{place: i, loading: messages, reserved: bytes}
	switch {
	case r.rest != nil:
		m.fetchMore(*r.rest, out)
	case r.load != nil:
		m.loadEvents(f, r.load.load, out)
	default:
		m.evaluate(f, r.call, out)
	}
}

// deliver gives an answer to the shell. A long one counts until the client has taken it.
func (m *Machine) deliver(r Reply, out *Output) {
	t := &m.turns
	k := key{r.Conn, r.ID}
	if n := r.size(); n > m.cfg.AnswerBytes/longShare {
		if c, ok := t.tickets[k]; ok {
			r.Long = true
			t.owes(c.place, n)
			t.untaken = append(t.untaken, untaken{key: k, place: c.place, bytes: n, since: m.now})
		}
	}
	t.answered(k)
	out.Replies = append(out.Replies, r)
}

// taken frees what an answer took.
func (m *Machine) taken(k key) {
	t := &m.turns
	i := slices.IndexFunc(t.untaken, func(u untaken) bool { return u.key == k })
	if i < 0 {
		return
	}
	u := t.untaken[i]
	t.untaken = slices.Delete(t.untaken, i, i+1)
	for j := range t.untaken { // its next ones have only just had a chance
		if t.untaken[j].key.conn == k.conn {
			t.untaken[j].since = m.now
		}
	}
	t.owes(u.place, -u.bytes)
}

// gone forgets what a connection had asked to read: nobody is there to take it.
func (m *Machine) gone(conn Conn) {
	t := &m.turns
	for i := len(t.untaken) - 1; i >= 0; i-- {
		if t.untaken[i].key.conn == conn {
			m.taken(t.untaken[i].key)
		}
	}
	theirs := func(c *Call) bool {
		if c == nil || c.Conn != conn {
			return false
		}
		t.answered(key{c.Conn, c.ID})
		return true
	}
	m.reads.pending = slices.DeleteFunc(m.reads.pending, func(p pendingRead) bool { return theirs(p.query) })
	for i := range m.fetches.out {
		if f := &m.fetches.out[i]; theirs(f.call) {
			f.call = nil
			f.reply = nil
			f.got = nil
		}
	}
	for i := range t.people {
		m.dropLine(i, func(r *turn) bool { return theirs(r.asked()) || m.unread(r) })
	}
}

// asked is the call that a read is for, if it is for one.
func (r *turn) asked() *Call {
	if r.rest != nil {
		return r.rest.call
	}
	return r.call
}

// unread tells whether a read is for a feed that has ended.
func (m *Machine) unread(r *turn) bool {
	l := r.load
	if r.rest != nil {
		l = r.rest.load
	}
	return l != nil && m.feeds.find(l.load.Sub) == nil
}

// dropLine takes reads out of a line.
func (m *Machine) dropLine(i int, unwanted func(*turn) bool) {
	t := &m.turns
	var kept []turn
	for _, r := range t.people[i].line {
		switch {
		case !unwanted(&r):
			kept = append(kept, r)
		case r.rest != nil:
			t.owes(i, -r.rest.reserved)
		}
	}
	if p := &t.people[i]; len(kept) < len(p.line) {
		p.line = kept
		if len(kept) == 0 && p.waiting {
			p.waiting = false
			t.ring = slices.DeleteFunc(t.ring, func(j int) bool { return j == i })
			t.stuck = false
		}
		t.leave(i)
	}
}

func (t *turns) clone() turns {
	c := *t
	c.people = slices.Clone(t.people)
	c.free = slices.Clone(t.free)
	c.ring = slices.Clone(t.ring)
	c.untaken = slices.Clone(t.untaken)
	c.places = maps.Clone(t.places)
	c.tickets = maps.Clone(t.tickets)
	for i := range c.people {
		c.people[i].line = slices.Clone(t.people[i].line)
	}
	return c
}

// await puts a query behind the others of whoever asks.
func (m *Machine) await(c *Call) {
	call := *c
	if t, ok := m.turns.tickets[key{c.Conn, c.ID}]; ok {
		m.turns.line(t.place, turn{call: &call})
	}
}

// restart has reads that had begun begin anew, from other rows. Feeds do so by themselves.
func (t *turns) restart() {
	for i := range t.people {
		line := t.people[i].line
		for j := range line {
			if f := line[j].rest; f != nil {
				t.owes(i, -f.reserved)
				line[j] = turn{call: f.call, load: f.load} // whose feed has been closed
			}
		}
	}
}

// turnAwayLines sends all who wait for their turn elsewhere.
func (m *Machine) turnAwayLines(out *Output) {
	for i := range m.turns.people {
		m.sendAway(i, out)
	}
}

func (m *Machine) sendAway(i int, out *Output) {
	m.dropLine(i, func(r *turn) bool {
		if c := r.asked(); c != nil {
			m.redirect(c, out)
		}
		return true
	})
}

// check reports the first broken invariant.
func (t *turns) check() error {
	var open, said, loading, owed, waiting int
	for i := range t.people {
		p := &t.people[i]
		open += p.open
		said += p.said
		loading += p.loading
		owed += p.owed
		if p.waiting {
			waiting++
		}
		if len(p.line) > 0 && !p.waiting && !p.paused && !p.hasReadUnderWay() {
			return fmt.Errorf("replica: %d reads of person %d wait for nothing", len(p.line), i)
		}
	}
	if len(t.places)+len(t.free) != len(t.people) {
		return fmt.Errorf("replica: %d people and %d free places of %d", len(t.places), len(t.free), len(t.people))
	}
	sumsAgree := open == t.open && said == t.said && loading == t.loading && owed == t.owed
	if !sumsAgree || waiting != len(t.ring) || open != len(t.tickets) {
		return fmt.Errorf("replica: people have %d calls, %d bytes, %d messages, %d bytes owed and %d turns; counted were %d, %d, %d, %d and %d",
			open, said, loading, owed, waiting, t.open, t.said, t.loading, t.owed, len(t.ring))
	}
	return nil
}
