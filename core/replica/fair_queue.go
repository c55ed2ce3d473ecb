package replica

import (
	"fmt"
	"maps"
	"slices"
)

// This file shares a server fairly between users, however much one of them requests. A user is an account with all of
// its devices and connections. Unauthenticated clients are grouped by source address.
//
// Each user may have a certain number of open calls, and a certain amount of memory in large responses. A user
// also gets no more than the amount that is still free, so there is room for the next user whoever came first.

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

// openCall is the accounting record of a call that has no response yet.
type openCall struct {
	place int
	// bytes is the size of the call's command, if it has one, including the cost of delivering it to its recipients
	// (fanOut).
	bytes      int
	proposed   bool // the command is counted in userQueue.uncommittedBytes
	hashQueued bool // the password is counted in userQueue.pendingHashes
}

// These limits let a user's small requests run concurrently, while large ones run one after another.
const (
	perUserMemoryDivisor = 8 // one user gets at most this fraction of a memory budget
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

// userOf returns the user that an open call is charged to.
func (t *turns) userOf(c *Call) *userQueue { return &t.people[t.openCalls[key{c.Conn, c.ID}].place] }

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
