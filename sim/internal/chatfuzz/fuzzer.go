// Package chatfuzz is a workload that fuzzes the chat's rules and access control. A few users submit valid and invalid
// commands in rapid rounds, and read everything through every available path while those commands commit. The fuzzer
// checks nothing itself and leaves that to package chatmodel. Plans and failure reports call it "crowd".
//
// A round is a batch of requests that are sent concurrently. A move is a small random action, and a scenario is a
// script that leads to an edge case.
//
// Ordinary simulated clients are too slow for this, because each of their calls needs a stream and an outbox slot. The
// fuzzer therefore runs last, calls the servers directly and gets its knowledge of the state from the model. During the
// faults, clients send single moves through their sessions (client_moves.go).
package chatfuzz

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/proofs"
)

// Cluster is the fuzzer's interface to a simulation run. A server argument can be any number, which selects one of the
// running servers.
type Cluster interface {
	segmentFilter
	// Commit concurrently sends commands to the leader and queries to a server, and waits for the commands' results.
	Commit(requests []Request, server int, queries []Request)
	// Attach requests a device's feed from a server, and returns a function that sends further inputs for that feed.
	Attach(server int, in replica.Attach) func(replica.Input)
	// Wait runs the simulation until the condition holds, or for a short time at most.
	Wait(until func() bool)
	// Settle requires that all calls get responses, all feed events are pushed, and all acknowledgements reach the log.
	Settle()
	// Restart restarts a server, which may then have to catch up from a snapshot.
	Restart(server int)
	// CatchUp requires that a stopped server comes back and catches up, even though erase is called repeatedly
	// meanwhile.
	CatchUp(erase func())
	// AdvanceTime advances cluster time.
	AdvanceTime(time.Duration)
	// Date returns a server's wall clock time.
	Date() int64
	// AwaitDate advances time to a date, and requires that all scheduled messages and reminders that are due by then
	// are processed.
	AwaitDate(int64)
	// SubscriptionAt returns a valid push subscription whose endpoint has the given path.
	SubscriptionAt(path string) chat.Subscribe
	// ReusesValues reports whether the fuzzer should replay old requests and values.
	ReusesValues() bool
	// Failed reports whether the simulation run has failed.
	Failed() bool
}

// Request is a device's command or query. Without a device, it is an operator's query.
type Request struct {
	Device  chat.DeviceID
	Command chat.Command
	Query   replica.Query
	Invite  chat.InviteHash
	// If Token is set, the command is sent as a new device's first command with this token, even if the device ID is
	// already in use.
	Token chat.Token
	Bot   chat.InviteHash // if set, the query uses this bot token instead of a device
	// Proof is the credential to present with the command. If it is nil, one that the account accepts is used.
	Proof *proofs.Proof
}

// TokenOf returns the token of a device that the fuzzer created.
func TokenOf(id chat.DeviceID) chat.Token { return chat.Token(append(id[:], id[:]...)) }

// fuzzer generates rounds of commands and queries for a few users.
type fuzzer struct {
	cluster  Cluster
	model    *chatmodel.Model
	randIntn func(n int) int // returns a random number in [0, n)

	names           []string
	feeds           map[string]*feed // by user name; never iterated, to keep runs deterministic
	unusedScenarios []int            // indexes of the scenarios that have not run yet
	pendingCommands []Request        // commands for the next round
	pendingQueries  []Request
	serial          uint64 // counter that makes texts, devices and feeds unique
	commandsLeft    int    // number of commands left to send
	history         callHistory
	afterRound      func(commands []Request) // may be nil

	fuzzesThreads               bool // also fuzz threads, reactions, group DMs and guests
	unusedConversationScenarios []int
	fuzzesErasure               bool // also fuzz erasure
	unusedErasureScenarios      []int

	awaitsLevel bool // wait until the cluster has a feature level that was requested

	mutation       commandMutation
	seenEnumValues []any // the values that mutated commands have had in enum fields
}

// RuleSets selects the rules on which the fuzzer spends most of its commands.
type RuleSets struct {
	// Conversation selects threads, reactions, group DMs and guests (docs/internals/rules/conversations.md).
	Conversation bool
	// Erasure selects retention, moderation and the erasure of rooms and accounts (docs/internals/rules/erasure.md).
	Erasure bool
	// Scheduled selects scheduled messages and reminders (docs/internals/rules/later.md).
	Scheduled bool
	// All selects the conversation rules too, and first requests a feature level.
	All bool
}

// Run runs the fuzzer for approximately the given number of commands.
func Run(cluster Cluster, model *chatmodel.Model, upTo func(n int) int, commands int, in RuleSets) {
	c := &fuzzer{cluster: cluster, model: model, randIntn: upTo, commandsLeft: commands, fuzzesThreads: in.Conversation ||
		in.Erasure || in.All, fuzzesErasure: in.Erasure, feeds: map[string]*feed{}}
	c.beginSegment("chat", 0)
	c.awaitsLevel = in.All
	if in.All {
		c.requireLevel(pick(c, chat.FloorLevel, chat.FloorLevel, chat.NewestLevel))
	}
	c.setUp()
	upgradeAt := commands - c.randIntn(400)
	for n := 1; c.commandsLeft > 0 && !cluster.Failed(); n++ {
		c.commandsLeft--
		if c.beginSegment("logins", n) {
			c.signInAll()
		}
		switch {
		case !c.beginSegment("chat", n):
		case c.commandsLeft < upgradeAt && model.Level() < chat.NewestLevel:
			c.roomCleanupScenario()
		case in.Scheduled && c.oneIn(4):
			c.useScheduling(c.anyUserName())
		case c.fuzzesErasure && c.oneIn(3):
			c.runErasureScenario()
		case c.fuzzesThreads && c.oneIn(2):
			c.runConversationScenario()
		case c.oneIn(2):
			c.runScenario()
		default:
			c.randomRound(5 + c.randIntn(10))
		}
		if cluster.ReusesValues() && c.beginSegment("old values", n) {
			c.replayOldCall()
			c.replayOldCall()
		}
	}
	c.beginSegment("end of chat", 0)
	c.commitRound()
	for _, name := range slices.Concat(c.names, c.names) {
		c.acknowledge(name)
	}
	cluster.Settle()
	c.restartAndRead()
}

// requireLevel requests a feature level. A leader raises the level at most once a second, and until then immediately
// rejects commands that need it. With one server no time passes meanwhile, so without waiting the fuzzer could spend
// all its commands on rejections.
func (c *fuzzer) requireLevel(level uint8) {
	require := Request{Query: replica.Require{Level: level}}
	c.addCommand(require)
	c.commitRound()
	for waits := 1; c.awaitsLevel && c.model.Level() < level && waits <= 100; waits++ {
		c.cluster.Wait(func() bool { return c.model.Level() >= level })
		if waits%5 == 0 { // the leader rejects the request until all members have reported their levels
			c.pendingCommands = append(c.pendingCommands, require)
			c.commitRound()
		}
	}
}

// commitAsOperator adds an operator's command to the round, and commits the round.
func (c *fuzzer) commitAsOperator(cmd chat.Command) {
	c.addCommand(Request{Query: replica.Operate{Command: cmd}})
	c.commitRound()
}

// setUp signs up the users, some with easily confused names, and chooses random settings. One account may already exist
// from earlier in the run.
func (c *fuzzer) setUp() {
	c.names = []string{"Ann", "bob", "bob.", "Z-z_", pick(c, "u0", "u1", "e")}[:3+c.randIntn(3)]
	c.commitAsOperator(chat.Set{Name: "registration", Value: "open"})
	c.signInAll()
	c.changeSettings("max-body", "600", "send-burst", "1000", "send-rate", pick(c, "0", "1000"), "max-devices",
		pick(c, "2", "3", "16"),
		"max-queue", pick(c, "9", "20", "41", "10000", "10000"), "page-messages", pick(c, "4", "500"), "page-accounts",
		pick(c, "3", "1000"))
	for _, name := range c.names {
		if c.oneIn(2) {
			c.reopenFeed(name)
		}
	}
}

func (c *fuzzer) oneIn(n int) bool { return c.randIntn(n) == 0 }

func pick[T any](c *fuzzer, list ...T) T { return list[c.randIntn(len(list))] }

func (c *fuzzer) nextSerial() uint64 { c.serial++; return c.serial }

func (c *fuzzer) account(name string) *chatmodel.Account {
	return c.model.AccountNamed(name, chatmodel.Now)
}

// pickDevice returns a random device with which the user may read, or nil.
func (c *fuzzer) pickDevice(name string) *chatmodel.Device {
	a := c.account(name)
	if a == nil || len(a.Devices) == 0 {
		return nil
	}
	start := c.randIntn(len(a.Devices))
	for i := range a.Devices {
		if d := a.Devices[(start+i)%len(a.Devices)]; d.MayRead(chatmodel.Now) {
			return d
		}
	}
	return nil
}

// newDeviceID returns a device ID that no server knows.
func (c *fuzzer) newDeviceID() (id chat.DeviceID) {
	binary.BigEndian.PutUint64(id[:], c.nextSerial())
	id[0] = byte(c.randIntn(256))
	return id
}

func (c *fuzzer) newDeviceLabel() string { return fmt.Sprint("crowd.", c.nextSerial()) }

// signInAll tries to give every user an account and a device. It sometimes resumes suspended users and promotes guests,
// so that neither state lasts long.
func (c *fuzzer) signInAll() {
	for _, name := range c.names {
		switch a := c.account(name); {
		case a == nil:
			c.signup(c.varyCase(name), chat.InviteHash{})
		case a.Suspended && c.oneIn(2):
			c.commitAsOperator(chat.Resume{Name: name})
		case a.Guest() && c.oneIn(3):
			c.commitAsOperator(chat.SetRole{Name: name})
		case c.pickDevice(name) == nil:
			c.login(name, true)
		}
	}
	c.commitRound()
}

func (c *fuzzer) signup(name string, invite chat.InviteHash) {
	id := c.newDeviceID()
	c.addCommand(Request{Device: id, Command: chat.Signup{Name: name, Token: TokenOf(id), Label: c.newDeviceLabel()},
		Invite: invite})
}

// login adds a Login to the round, on a new device or on one that the account already has.
func (c *fuzzer) login(name string, takeover bool) {
	id := c.newDeviceID()
	if a := c.account(name); a != nil && len(a.Devices) > 0 && c.oneIn(3) {
		id = pick(c, a.Devices...).ID
	}
	c.addCommand(Request{
		Device: id, Command: chat.Login{Name: c.varyCase(name), Token: TokenOf(id), Label: c.newDeviceLabel(),
			Takeover: takeover},
	})
}

func (c *fuzzer) addCommand(o Request) {
	c.pendingCommands = append(c.pendingCommands, c.mutateRequest(o))
	c.commandsLeft--
}

// sendAs adds a user's commands to the next round. It does nothing if the user has no usable device.
func (c *fuzzer) sendAs(name string, commands ...chat.Command) {
	if d := c.pickDevice(name); d != nil {
		for _, cmd := range commands {
			c.addCommand(Request{Device: d.ID, Command: cmd})
		}
	}
}

// pickReadingDevice returns one of a user's devices, which is occasionally a fenced one, or nil.
func (c *fuzzer) pickReadingDevice(name string) *chatmodel.Device {
	if a := c.account(name); a != nil && len(a.Devices) > 0 && c.oneIn(16) {
		return pick(c, a.Devices...)
	}
	return c.pickDevice(name)
}

// queryAs adds a user's queries to the next round.
func (c *fuzzer) queryAs(name string, queries ...replica.Query) {
	d := c.pickReadingDevice(name)
	for _, q := range queries {
		if d != nil {
			c.pendingQueries = append(c.pendingQueries, Request{Device: d.ID, Query: q})
		}
	}
}

// commitRound sends the round's commands and queries, and starts a new round.
func (c *fuzzer) commitRound() {
	if len(c.pendingCommands)+len(c.pendingQueries) > 0 && !c.cluster.Failed() {
		c.recordCalls(c.pendingCommands, c.pendingQueries)
		c.cluster.Commit(c.pendingCommands, c.randIntn(12), c.pendingQueries)
	}
	round := c.pendingCommands
	c.pendingCommands = nil
	c.pendingQueries = nil
	if c.afterRound != nil && !c.cluster.Failed() {
		c.afterRound(round)
	}
}

// administrator returns the first user's name, after making that user an administrator if necessary.
func (c *fuzzer) administrator() string {
	if a := c.account(c.names[0]); a != nil && !a.Admin() {
		c.commitAsOperator(chat.SetRole{Name: a.Name, Admin: true})
	}
	return c.names[0]
}

// changeSettings changes settings as the administrator. Its arguments alternate between names and values.
func (c *fuzzer) changeSettings(pairs ...string) {
	for i := 0; i < len(pairs); i += 2 {
		c.sendAs(c.administrator(), chat.Set{Name: pairs[i], Value: pairs[i+1]})
	}
	c.commitRound()
}

// feed is a user's most recently opened feed.
type feed struct {
	send   func(replica.Input)
	sub    uint64
	device *chatmodel.Device
}

// reopenFeed reopens a user's event feed, starting a few events before its end. A quarter of the feeds act as old
// clients that don't support rooms.
func (c *fuzzer) reopenFeed(name string) { c.reopenFeedFrom(name, uint64(8+c.randIntn(16))) }

func (c *fuzzer) reopenFeedFrom(name string, events uint64) {
	d := c.pickReadingDevice(name)
	if d == nil {
		return
	}
	if old := c.feeds[name]; old != nil && old.device.MayRead(chatmodel.Now) {
		old.send(replica.Detach{Sub: old.sub})
	}
	length := d.Account.Length(chatmodel.Now)
	in := replica.Attach{Sub: c.nextSerial(), Device: [16]byte(d.ID), After: length - min(length, events)}
	// Events that a feed skips count as acknowledged.
	if waiting := d.Account.Waiting(); waiting < 30 {
		in.After = min(in.After, length-waiting)
		in.FromCursor = c.oneIn(4)
	}
	if !c.oneIn(4) {
		in.Level = chat.NewestLevel
		in.Reads = !c.oneIn(4)
	}
	if c.fuzzesThreads {
		in.Level = min(in.Level, pick(c, chat.Rooms, chat.Teams, chat.Teams, chat.Teams))
		in.Live = !c.oneIn(4)
	}
	c.feeds[name] = &feed{c.cluster.Attach(c.randIntn(12), in), in.Sub, d}
}

// acknowledge acknowledges all or part of a user's feed, and some direct messages.
func (c *fuzzer) acknowledge(name string) {
	f := c.feeds[name]
	if f == nil || !f.device.MayRead(chatmodel.Now) {
		c.reopenFeed(name)
		return
	}
	a := f.device.Account
	in := replica.Ack{Sub: f.sub, N: a.Length(chatmodel.Now), Now: true}
	if c.oneIn(3) {
		in.N -= uint64(c.randIntn(int(a.Waiting()) + 1))
	}
	for range 2 {
		if v := c.pickConversation(name, !c.oneIn(8)); v != nil {
			in.Marks = append(in.Marks, chat.Mark{Conversation: v.ID, Seq: uint64(c.randIntn(int(v.Last()) + 3))})
		}
	}
	f.send(in)
}

// drainFeeds has users acknowledge their event feeds, so that there is space for a scenario's events.
func (c *fuzzer) drainFeeds(names ...string) {
	for _, name := range names {
		if a := c.account(name); a != nil && a.Waiting() > 2 {
			c.reopenFeed(name)
		}
	}
	c.cluster.Wait(func() bool { return false })
	for _, name := range names {
		if a, f := c.account(name), c.feeds[name]; a != nil && f != nil {
			f.send(replica.Ack{Sub: f.sub, N: a.Length(chatmodel.Now), Now: true})
		}
	}
	c.cluster.Wait(func() bool {
		a := c.account(names[len(names)-1])
		return a == nil || a.Waiting() <= 2
	})
}
