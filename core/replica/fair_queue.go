package replica

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/session"
)

// This file shares a server fairly between users, however much one of them requests. A user is an account with all of
// its devices and connections. Unauthenticated clients are grouped by source address.
//
// Limits: each user may have a certain number of open calls, and a certain amount of memory in large responses. A user
// also gets no more than the amount that is still free, so there is room for the next user whoever came first.
//
// Scheduling: reads wait in one queue per user, and the queues are served round-robin in small pieces. A user with a
// single query therefore waits for a few milliseconds of other users' reads, not for their whole backlog.

// turns shares the server fairly between users. It holds a read queue for each user, and counts the calls and memory
// that each user has in use. A user's index in the people slice is called their place.
type turns struct {
	// people holds the queue and counters of each active user. A slot is reused once its user has nothing in progress.
	people        []userQueue
	freeUserSlots []int // unused indexes in people
	// places maps each user to their index in people. It is never iterated, so map order can't affect determinism.
	places map[who]int
	// openCalls holds the calls that have no response yet. It is never iterated, so map order can't affect determinism.
	openCalls map[key]openCall
	ring      []int // the users with a read to serve, in round-robin order

	open         int // the number of calls that have no response yet
	commandBytes int // the total size of the commands in those calls
	loading      int // the number of messages being read from the store
	// owed is the memory for large responses, in bytes. It includes both reads in progress and undelivered responses.
	owed int

	undelivered []undeliveredResponse // large responses that clients haven't consumed, oldest first
	// stuck is true while no queued read can start until the store or the response memory has capacity again.
	stuck bool
	// blockedOnMemory is true if reads are stuck and at least one queued user is waiting for response memory.
	blockedOnMemory bool
}

// who identifies a user for fair queuing: an account, or the address of an unauthenticated client.
type who struct {
	uid    chat.UID
	origin string // the source address, if uid is 0
}

// userQueue holds one user's queued reads and resource counters.
type userQueue struct {
	who who
	// These fields count this user's open calls, the bytes of their commands, the messages being read and the reserved
	// response memory.
	open, commandBytes, loading, owed int
	queue                             []turn
	// inRing is true if the user is in the round-robin list of users with a read to serve (turns.ring).
	inRing           bool
	uncommittedBytes int // the size of the user's proposed commands that have no response yet
	// commandsDeferred is used while the leader decides which commands of a batch to propose now. Once one of the
	// user's commands has to wait, their later commands wait too.
	commandsDeferred bool
	// isOverTimeQuota is true while the user's reads are waiting because the user has used up their share of server
	// time.
	isOverTimeQuota bool
	pendingHashes   int // open calls that have a password to hash
}

// key identifies a client's call by its connection and its ID on that connection.
type key struct {
	conn Conn
	id   uint64
}

// openCall is the accounting record of a call that has no response yet.
type openCall struct {
	place int
	// bytes is the size of the call's command, if it has one, including the cost of delivering it to its recipients
	// (fanOut).
	bytes      int
	proposed   bool // the command is counted in userQueue.uncommittedBytes
	hashQueued bool // the password is counted in userQueue.pendingHashes
}

// undeliveredResponse is a large response that the client has not consumed yet.
type undeliveredResponse struct {
	key           key
	place         int
	bytes         int
	since         time.Duration
	disconnecting bool // the shell has been told to close the connection
}

// turn is a read that is waiting in a user's queue. Exactly one field is set: call for a query, load for the stored
// events of an event feed, or rest for the remainder of a read that has started.
type turn struct {
	call *Call
	load *load
	rest *fetch
}

// These limits let a user's small requests run concurrently, while large ones run one after another.
const (
	perUserMemoryDivisor = 8   // one user gets at most this fraction of a memory budget
	perName              = 64  // the approximate size of a name in a response
	perMessage           = 128 // the approximate size of a message, excluding its body
	// A response counts as large if it exceeds Config.AnswerBytes divided by this number.
	largeResponseDivisor = 8192
	totalCallsFactor     = 16 // all users together get this multiple of Config.OpenCalls
	commandMemoryDivisor = 4  // open commands get this fraction of Config.AnswerBytes
)

// person returns a user's index in t.people, and allocates one if necessary.
func (t *turns) person(w who) int {
	if i, ok := t.places[w]; ok {
		return i
	}
	if t.places == nil {
		t.places = map[who]int{}
		t.openCalls = map[key]openCall{}
	}
	i := len(t.people)
	if n := len(t.freeUserSlots); n > 0 {
		i = t.freeUserSlots[n-1]
		t.freeUserSlots = t.freeUserSlots[:n-1]
		t.people[i] = userQueue{who: w}
	} else {
		t.people = append(t.people, userQueue{who: w})
	}
	t.places[w] = i
	return i
}

// releaseIfIdle frees the slot of the user at index i if the user has nothing queued or in progress.
func (t *turns) releaseIfIdle(i int) {
	p := &t.people[i]
	isIdle := p.open == 0 && len(p.queue) == 0 && !p.hasReadUnderWay() && !p.inRing
	if at, ok := t.places[p.who]; ok && at == i && isIdle {
		delete(t.places, p.who)
		t.people[i] = userQueue{}
		t.freeUserSlots = append(t.freeUserSlots, i)
	}
}

// hasReadUnderWay reports whether the store is reading for the user, or a large response has not been consumed yet.
func (p *userQueue) hasReadUnderWay() bool { return p.loading != 0 || p.owed != 0 }

// asks registers a new call against its user's limits. If the user is at a limit, it returns the reason instead. The
// result known means that the call is already open, so that one response will serve both attempts.
func (t *turns) asks(w who, k key, bytes int, cfg *Config) (why string, known bool) {
	if _, known = t.openCalls[k]; known {
		return "", true
	}
	i := t.person(w)
	p := &t.people[i]
	saidInAll := cfg.AnswerBytes / commandMemoryDivisor
	switch {
	case p.open >= min(cfg.OpenCalls, totalCallsFactor*cfg.OpenCalls-t.open):
		why = fmt.Sprintf("too many requests are pending: %d for this account and %d in total (--requests)", p.open, t.open)
	case p.open > 0 && p.commandBytes+bytes > min(saidInAll/perUserMemoryDivisor, saidInAll-t.commandBytes):
		why = fmt.Sprintf("too many messages are waiting to be stored: %d bytes for this account and %d in total (--answers)",
			p.commandBytes, t.commandBytes)
	default:
		p.open++
		p.commandBytes += bytes
		t.open++
		t.commandBytes += bytes
		t.openCalls[k] = openCall{place: i, bytes: bytes}
		return "", false
	}
	t.releaseIfIdle(i)
	return why, false
}

// closeCall releases a call's resources when it gets its response or is abandoned.
func (t *turns) closeCall(k key) {
	c, ok := t.openCalls[k]
	if !ok {
		return
	}
	delete(t.openCalls, k)
	p := &t.people[c.place]
	if c.proposed {
		p.uncommittedBytes -= c.bytes
	}
	if c.hashQueued {
		p.pendingHashes--
	}
	p.open--
	p.commandBytes -= c.bytes
	t.open--
	t.commandBytes -= c.bytes
	t.releaseIfIdle(c.place)
}

// line appends a read to a user's queue. The remainder of a read that has already started goes to the front instead.
func (t *turns) line(i int, r turn) {
	p := &t.people[i]
	if r.rest != nil {
		p.queue = append([]turn{r}, p.queue...)
	} else {
		p.queue = append(p.queue, r)
	}
	t.enter(i)
}

func (t *turns) queueCall(i int, c *Call)        { t.line(i, turn{call: c}) }
func (t *turns) queueLoad(uid chat.UID, l *load) { t.line(t.person(who{uid: uid}), turn{load: l}) }
func (t *turns) queueRest(f *fetch)              { t.line(f.place, turn{rest: f}) }

// userOf returns the user that an open call is charged to.
func (t *turns) userOf(c *Call) *userQueue { return &t.people[t.openCalls[key{c.Conn, c.ID}].place] }

// hasReadyReads reports whether any user is in the round-robin list.
func (t *turns) hasReadyReads() bool { return len(t.ring) > 0 }

// wakeAll makes the next Step reconsider all queued reads, including those that are waiting for a limit.
func (t *turns) wakeAll() {
	for i := range t.people {
		t.enter(i)
	}
	t.stuck = false
}

// enter adds a user to the round-robin list if the user has queued reads and is not already in it.
func (t *turns) enter(i int) {
	if p := &t.people[i]; !p.inRing && len(p.queue) > 0 {
		p.inRing = true
		t.stuck = false
		t.ring = append(t.ring, i)
	}
}

// owes adjusts the response memory that is reserved for a user. Releasing memory lets blocked reads try again.
func (t *turns) owes(i, bytes int) {
	t.people[i].owed += bytes
	t.owed += bytes
	if bytes < 0 {
		t.stuck = false
		t.enter(i)
		t.releaseIfIdle(i)
	}
}

// loads adjusts the number of messages being read for a user. A decrease lets blocked reads try again.
func (t *turns) loads(i, messages int) {
	t.people[i].loading += messages
	t.loading += messages
	if messages < 0 {
		t.stuck = false
		t.enter(i)
		t.releaseIfIdle(i)
	}
}

// readDecision says whether a user's next read may start, or which limit blocks it.
type readDecision uint8

const (
	readAllowed readDecision = iota
	// userAtLimit means that the user has reached a per-user limit. The user leaves the round-robin list until one of
	// their reads or responses completes.
	userAtLimit
	storeAtLimit  // too many messages are being read for all users together
	memoryAtLimit // there is no memory left for the response
)

// decideRead decides whether a user may start a read of the given size. A read that exceeds a limit by itself is
// allowed when nothing else counts towards that limit.
func (t *turns) decideRead(i, messages, bytes int, cfg *Config) readDecision {
	p := &t.people[i]
	switch {
	case p.loading > 0 && p.loading+messages > cfg.Limits.LoadingPerUser,
		p.owed > 0 && bytes > 0 && p.owed+bytes > min(cfg.AnswerBytes/perUserMemoryDivisor, cfg.AnswerBytes-t.owed):
		return userAtLimit
	case t.owed > 0 && bytes > 0 && t.owed+bytes > cfg.AnswerBytes:
		return memoryAtLimit
	case t.loading > 0 && t.loading+messages > cfg.Limits.Loading:
		return storeAtLimit
	}
	return readAllowed
}

// who returns the user that a call is charged to.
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

// serveReads serves the users' queues round-robin until the budget for one Step is spent. Once a user is waiting for
// memory, the users after them may run only reads that need no new memory. This lets reads that have already started
// finish and release what they hold.
func (t *turns) serveReads(m *Machine, now time.Duration, out *Output) {
	short := false
	// at is the current position in the round-robin list. The users before it are waiting for memory.
	at := 0
	for effort := 0; !t.stuck && m.fatal == ""; {
		if at == len(t.ring) {
			t.stuck = short
			t.blockedOnMemory = short
			break
		}
		if effort >= m.cfg.Limits.ReadEffort {
			break
		}
		i := t.ring[at]
		p := &t.people[i]
		r := p.queue[0]
		messages, bytes := r.price(m)
		s := memoryAtLimit
		if p.isOverTimeQuota = m.shares.isOverQuota(m, p, reading); p.isOverTimeQuota {
			s = userAtLimit
		} else if !short || bytes == 0 {
			s = t.decideRead(i, messages, bytes, &m.cfg)
		}
		switch {
		case s == storeAtLimit:
			t.stuck = true
			t.blockedOnMemory = short
			continue
		case m.resigning && s != readAllowed:
			t.redirectQueue(m, i, out)
			continue
		case s == memoryAtLimit:
			short = true
			at++
			continue
		}
		t.ring = slices.Delete(t.ring, at, at+1)
		p.inRing = false
		if s == userAtLimit {
			continue
		}
		p.queue = p.queue[1:]
		effort += 1 + messages/4
		m.shares.charge(m, p, reading, costOfRequest)
		owed := t.owed
		r.execute(m, i, messages, bytes, out)
		t.enter(i)
		t.releaseIfIdle(i)
		if t.owed < owed {
			short = false
			at = 0
		}
	}
	t.disconnectSlowReader(m, now, out)
}

// deadline returns the current time if a read can be served. Otherwise it returns when the next connection
// that isn't consuming its responses should be closed.
func (t *turns) deadline(m *Machine) time.Duration {
	if len(t.ring) > 0 && !t.stuck {
		return m.now
	}
	d := never
	for i := range t.undelivered {
		d = min(d, t.deliveryDeadline(m, &t.undelivered[i]))
	}
	return d
}

// deliveryDeadline returns when a client must have consumed a large response. There is no deadline unless another read
// is waiting for the memory. If only the same user's reads are waiting, the deadline is longer, because the link may
// just be slow.
func (t *turns) deliveryDeadline(m *Machine, u *undeliveredResponse) time.Duration {
	p := &t.people[u.place]
	switch {
	case u.disconnecting:
		return never
	case len(t.ring) > 0 && t.stuck && t.blockedOnMemory:
		return u.since + m.cfg.TakeWithin
	case len(p.queue) > 0 && !p.inRing && !p.isOverTimeQuota && p.loading == 0:
		return u.since + 6*m.cfg.TakeWithin
	}
	return never
}

// disconnectSlowReader closes one connection that has missed its deliveryDeadline. It chooses the user who holds the
// most memory.
func (t *turns) disconnectSlowReader(m *Machine, now time.Duration, out *Output) {
	worst := -1
	for i := range t.undelivered {
		if u := &t.undelivered[i]; t.deliveryDeadline(m, u) <= now &&
			(worst < 0 || t.people[u.place].owed > t.people[t.undelivered[worst].place].owed) {
			worst = i
		}
	}
	if worst < 0 {
		return
	}
	conn := t.undelivered[worst].key.conn
	for i := range t.undelivered {
		t.undelivered[i].disconnecting = t.undelivered[i].disconnecting || t.undelivered[i].key.conn == conn
	}
	out.Cuts = append(out.Cuts, conn)
}

// price estimates how many messages a read will next load from the store, and the maximum size of its response in
// bytes.
func (r *turn) price(m *Machine) (messages, bytes int) {
	switch {
	case r.rest != nil:
		// The memory for a read's response was reserved when the read started.
		return min(len(r.rest.left), r.rest.atOnce(&m.cfg.Limits)), 0
	case r.load != nil:
		n := int(r.load.load.To - r.load.load.From + 1)
		return min(n, m.cfg.Limits.LoadingPerUser), n * m.maxMessageBytes()
	}
	return r.call.Query.price(m)
}

// maxMessageBytes returns the maximum size of one message in a response.
func (m *Machine) maxMessageBytes() int {
	return m.chat.LongestBody() + m.chat.LongestBlocks() + perMessage
}

// execute starts or continues a read that has reached its turn.
func (r *turn) execute(m *Machine, i int, messages, bytes int, out *Output) {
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

// deliver passes a response to the shell. A large response counts against the memory limits until the client has
// consumed it.
func (t *turns) deliver(m *Machine, r Reply, out *Output) {
	k := key{r.Conn, r.ID}
	if n := r.size(); n > m.cfg.AnswerBytes/largeResponseDivisor {
		if c, ok := t.openCalls[k]; ok {
			r.Long = true
			t.owes(c.place, n)
			t.undelivered = append(t.undelivered, undeliveredResponse{key: k, place: c.place, bytes: n, since: m.now})
		}
	}
	t.closeCall(k)
	out.Replies = append(out.Replies, r)
}

// taken releases the memory of a large response that the client has consumed.
func (t *turns) taken(m *Machine, k key) {
	i := slices.IndexFunc(t.undelivered, func(u undeliveredResponse) bool { return u.key == k })
	if i < 0 {
		return
	}
	u := t.undelivered[i]
	t.undelivered = slices.Delete(t.undelivered, i, i+1)
	// Restart the timers of the connection's other responses, which were queued behind this one.
	for j := range t.undelivered {
		if t.undelivered[j].key.conn == k.conn {
			t.undelivered[j].since = m.now
		}
	}
	t.owes(u.place, -u.bytes)
}

// gone drops the pending reads and undelivered responses of a closed connection.
func (t *turns) gone(m *Machine, conn Conn) {
	for i := len(t.undelivered) - 1; i >= 0; i-- {
		if t.undelivered[i].key.conn == conn {
			t.taken(m, t.undelivered[i].key)
		}
	}
	theirs := func(c *Call) bool {
		if c == nil || c.Conn != conn {
			return false
		}
		t.closeCall(key{c.Conn, c.ID})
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
		t.dropLine(i, func(r *turn) bool { return theirs(r.caller()) || r.isForClosedFeed(m) })
	}
}

// caller returns the call that a read belongs to, or nil if the read is for a feed.
func (r *turn) caller() *Call {
	if r.rest != nil {
		return r.rest.call
	}
	return r.call
}

// isForClosedFeed reports whether a read belongs to a feed that has been closed.
func (r *turn) isForClosedFeed(m *Machine) bool {
	l := r.load
	if r.rest != nil {
		l = r.rest.load
	}
	return l != nil && m.feeds.find(l.load.Sub) == nil
}

// dropClosedFeeds removes the reads for an account's closed feeds from its queue.
func (t *turns) dropClosedFeeds(m *Machine, uid chat.UID) {
	if i, ok := t.places[who{uid: uid}]; ok {
		t.dropLine(i, func(r *turn) bool { return r.isForClosedFeed(m) })
	}
}

// dropLine removes the reads for which unwanted returns true from a user's queue, and releases their memory.
func (t *turns) dropLine(i int, unwanted func(*turn) bool) {
	var kept []turn
	for _, r := range t.people[i].queue {
		switch {
		case !unwanted(&r):
			kept = append(kept, r)
		case r.rest != nil:
			t.owes(i, -r.rest.reserved)
		}
	}
	if p := &t.people[i]; len(kept) < len(p.queue) {
		p.queue = kept
		if len(kept) == 0 && p.inRing {
			p.inRing = false
			t.ring = slices.DeleteFunc(t.ring, func(j int) bool { return j == i })
			t.stuck = false
		}
		t.releaseIfIdle(i)
	}
}

func (t *turns) clone() turns {
	c := *t
	c.people = slices.Clone(t.people)
	c.freeUserSlots = slices.Clone(t.freeUserSlots)
	c.ring = slices.Clone(t.ring)
	c.undelivered = slices.Clone(t.undelivered)
	c.places = maps.Clone(t.places)
	c.openCalls = maps.Clone(t.openCalls)
	for i := range c.people {
		c.people[i].queue = slices.Clone(t.people[i].queue)
	}
	return c
}

// await appends a query to its user's queue.
func (t *turns) await(c *Call) {
	call := *c
	if open, ok := t.openCalls[key{c.Conn, c.ID}]; ok {
		t.queueCall(open.place, &call)
	}
}

// restart resets partly completed reads after a snapshot has replaced the rows, so that queries start again from the
// beginning. Feeds restart separately.
func (t *turns) restart() {
	for i := range t.people {
		line := t.people[i].queue
		for j := range line {
			if f := line[j].rest; f != nil {
				t.owes(i, -f.reserved)
				// If this read was loading events for an event feed, that feed has already been closed.
				line[j] = turn{call: f.call, load: f.load}
			}
		}
	}
}

// turnAwayLines empties all queues and redirects their queries to another server.
func (t *turns) turnAwayLines(m *Machine, out *Output) {
	for i := range t.people {
		t.redirectQueue(m, i, out)
	}
}

func (t *turns) redirectQueue(m *Machine, i int, out *Output) {
	t.dropLine(i, func(r *turn) bool {
		if c := r.caller(); c != nil {
			m.redirect(c, out)
		}
		return true
	})
}

// counts returns the totals that Machine.Hash includes.
func (t *turns) counts() (openCalls, responseBytes, readyUsers int) {
	return t.open, t.owed, len(t.ring)
}

// addUsage adds the open calls in total, and the calls and passwords of the busiest user.
func (t *turns) addUsage(u *Usages, cfg *Config) {
	var calls, hashes int
	for i := range t.people {
		calls = max(calls, t.people[i].open)
		hashes = max(hashes, t.people[i].pendingHashes)
	}
	u.Add("open calls", t.open, totalCallsFactor*cfg.OpenCalls)
	u.Add("open calls of one user", calls, cfg.OpenCalls)
	u.Add("passwords of one user", hashes, cfg.Limits.HashesPerUser)
}

// check returns an error for the first violated invariant.
func (t *turns) check() error {
	var open, said, loading, owed, waiting int
	for i := range t.people {
		p := &t.people[i]
		open += p.open
		said += p.commandBytes
		loading += p.loading
		owed += p.owed
		if p.inRing {
			waiting++
		}
		if len(p.queue) > 0 && !p.inRing && !p.isOverTimeQuota && !p.hasReadUnderWay() {
			return fmt.Errorf("replica: %d reads of person %d wait for nothing", len(p.queue), i)
		}
	}
	if len(t.places)+len(t.freeUserSlots) != len(t.people) {
		return fmt.Errorf("replica: %d people and %d free places of %d", len(t.places), len(t.freeUserSlots), len(t.people))
	}
	sumsAgree := open == t.open && said == t.commandBytes && loading == t.loading && owed == t.owed
	if !sumsAgree || waiting != len(t.ring) || open != len(t.openCalls) {
		return fmt.Errorf("replica: people have %d calls, %d bytes, %d messages, %d bytes owed and %d turns; counted were %d, %d, %d, %d and %d",
			open, said, loading, owed, waiting, t.open, t.commandBytes, t.loading, t.owed, len(t.ring))
	}
	return nil
}
