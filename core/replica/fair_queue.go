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
// that each user has in use. A user's index in the users slice is called their slot.
type turns struct {
	// users holds the queue and counters of each active user. A slot is reused once its user has nothing in progress.
	users         []userQueue
	freeUserSlots []int // unused indexes in users
	// slotByUser maps each user to their index in users. It is never iterated, so map order can't affect determinism.
	slotByUser map[who]int
	// openCalls holds the calls that have no response yet. It is never iterated, so map order can't affect determinism.
	openCalls  map[key]openCall
	roundRobin []int // the users with a read to serve, in round-robin order

	numOpenCalls    int // the number of calls that have no response yet
	commandBytes    int // the total size of the commands in those calls
	loadingMessages int // the number of messages being read from the store
	// responseBytes is the memory for large responses, in bytes. It includes both reads in progress and undelivered
	// responses.
	responseBytes int

	undelivered []undeliveredResponse // large responses that clients haven't consumed, oldest first
	// isBlocked is true while no queued read can start until the store or the response memory has capacity again.
	isBlocked bool
	// blockedOnMemory is true if reads are stuck and at least one queued user is waiting for response memory.
	blockedOnMemory bool
}

// userQueue holds one user's queued reads and resource counters.
type userQueue struct {
	user who
	// These fields count this user's open calls, the bytes of their commands, the messages being read and the reserved
	// response memory.
	numOpenCalls, commandBytes, loadingMessages, responseBytes int
	queue                                                      []queuedRead
	// inRoundRobin is true if the user is in the round-robin list of users with a read to serve (turns.roundRobin).
	inRoundRobin     bool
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
	userSlot int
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

// findOrAddUser returns a user's index in t.users, and allocates one if necessary.
func (t *turns) findOrAddUser(w who) int {
	if i, ok := t.slotByUser[w]; ok {
		return i
	}
	if t.slotByUser == nil {
		t.slotByUser = map[who]int{}
		t.openCalls = map[key]openCall{}
	}
	i := len(t.users)
	if n := len(t.freeUserSlots); n > 0 {
		i = t.freeUserSlots[n-1]
		t.freeUserSlots = t.freeUserSlots[:n-1]
		t.users[i] = userQueue{user: w}
	} else {
		t.users = append(t.users, userQueue{user: w})
	}
	t.slotByUser[w] = i
	return i
}

// releaseIfIdle frees the slot of the user at index i if the user has nothing queued or in progress.
func (t *turns) releaseIfIdle(i int) {
	p := &t.users[i]
	isIdle := p.numOpenCalls == 0 && len(p.queue) == 0 && !p.hasReadInProgress() && !p.inRoundRobin
	if at, ok := t.slotByUser[p.user]; ok && at == i && isIdle {
		delete(t.slotByUser, p.user)
		t.users[i] = userQueue{}
		t.freeUserSlots = append(t.freeUserSlots, i)
	}
}

// hasReadInProgress reports whether the store is reading for the user, or a large response has not been consumed yet.
func (p *userQueue) hasReadInProgress() bool { return p.loadingMessages != 0 || p.responseBytes != 0 }

// asks registers a new call against its user's limits. If the user is at a limit, it returns the reason instead. The
// result known means that the call is already open, so that one response will serve both attempts.
func (t *turns) asks(w who, k key, bytes int, cfg *Config) (why string, known bool) {
	if _, known = t.openCalls[k]; known {
		return "", true
	}
	i := t.findOrAddUser(w)
	p := &t.users[i]
	maxCommandBytes := cfg.AnswerBytes / commandMemoryDivisor
	switch {
	case p.numOpenCalls >= min(cfg.OpenCalls, totalCallsFactor*cfg.OpenCalls-t.numOpenCalls):
		why = fmt.Sprintf("too many requests are pending: %d for this account and %d in total (--requests)", p.numOpenCalls, t.numOpenCalls)
	case p.numOpenCalls > 0 && p.commandBytes+bytes > min(maxCommandBytes/perUserMemoryDivisor, maxCommandBytes-t.commandBytes):
		why = fmt.Sprintf("too many messages are waiting to be stored: %d bytes for this account and %d in total (--answers)",
			p.commandBytes, t.commandBytes)
	default:
		p.numOpenCalls++
		p.commandBytes += bytes
		t.numOpenCalls++
		t.commandBytes += bytes
		t.openCalls[k] = openCall{userSlot: i, bytes: bytes}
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
	p := &t.users[c.userSlot]
	if c.proposed {
		p.uncommittedBytes -= c.bytes
	}
	if c.hashQueued {
		p.pendingHashes--
	}
	p.numOpenCalls--
	p.commandBytes -= c.bytes
	t.numOpenCalls--
	t.commandBytes -= c.bytes
	t.releaseIfIdle(c.userSlot)
}

// userOf returns the user that an open call is charged to.
func (t *turns) userOf(c *Call) *userQueue { return &t.users[t.openCalls[key{c.Conn, c.ID}].userSlot] }

// owes adjusts the response memory that is reserved for a user. Releasing memory lets blocked reads try again.
func (t *turns) owes(i, bytes int) {
	t.users[i].responseBytes += bytes
	t.responseBytes += bytes
	if bytes < 0 {
		t.isBlocked = false
		t.markReady(i)
		t.releaseIfIdle(i)
	}
}

// loads adjusts the number of messages being read for a user. A decrease lets blocked reads try again.
func (t *turns) loads(i, messages int) {
	t.users[i].loadingMessages += messages
	t.loadingMessages += messages
	if messages < 0 {
		t.isBlocked = false
		t.markReady(i)
		t.releaseIfIdle(i)
	}
}

func (t *turns) clone() turns {
	c := *t
	c.users = slices.Clone(t.users)
	c.freeUserSlots = slices.Clone(t.freeUserSlots)
	c.roundRobin = slices.Clone(t.roundRobin)
	c.undelivered = slices.Clone(t.undelivered)
	c.slotByUser = maps.Clone(t.slotByUser)
	c.openCalls = maps.Clone(t.openCalls)
	for i := range c.users {
		c.users[i].queue = slices.Clone(t.users[i].queue)
	}
	return c
}

// counts returns the totals that Machine.Hash includes.
func (t *turns) counts() (openCalls, responseBytes, readyUsers int) {
	return t.numOpenCalls, t.responseBytes, len(t.roundRobin)
}

// addUsage adds the open calls in total, and the calls and passwords of the busiest user.
func (t *turns) addUsage(u *Usages, cfg *Config) {
	var calls, hashes int
	for i := range t.users {
		calls = max(calls, t.users[i].numOpenCalls)
		hashes = max(hashes, t.users[i].pendingHashes)
	}
	u.Add("open calls", t.numOpenCalls, totalCallsFactor*cfg.OpenCalls)
	u.Add("open calls of one user", calls, cfg.OpenCalls)
	u.Add("passwords of one user", hashes, cfg.Limits.HashesPerUser)
}

// check returns an error for the first violated invariant.
func (t *turns) check() error {
	var open, commandBytes, loading, responseBytes, waiting int
	for i := range t.users {
		p := &t.users[i]
		open += p.numOpenCalls
		commandBytes += p.commandBytes
		loading += p.loadingMessages
		responseBytes += p.responseBytes
		if p.inRoundRobin {
			waiting++
		}
		if len(p.queue) > 0 && !p.inRoundRobin && !p.isOverTimeQuota && !p.hasReadInProgress() {
			return fmt.Errorf("replica: %d reads of person %d wait for nothing", len(p.queue), i)
		}
	}
	if len(t.slotByUser)+len(t.freeUserSlots) != len(t.users) {
		return fmt.Errorf("replica: %d people and %d free places of %d", len(t.slotByUser), len(t.freeUserSlots), len(t.users))
	}
	sumsAgree := open == t.numOpenCalls && commandBytes == t.commandBytes && loading == t.loadingMessages && responseBytes == t.responseBytes
	if !sumsAgree || waiting != len(t.roundRobin) || open != len(t.openCalls) {
		return fmt.Errorf("replica: people have %d calls, %d bytes, %d messages, %d bytes owed and %d turns; counted were %d, %d, %d, %d and %d",
			open, commandBytes, loading, responseBytes, waiting, t.numOpenCalls, t.commandBytes, t.loadingMessages, t.responseBytes, len(t.roundRobin))
	}
	return nil
}
