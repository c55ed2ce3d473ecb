// Package crowd is the workload that exercises the chat's rules and access control. A few users submit valid and
// invalid commands in rapid rounds, and read everything through every available path while those commands commit. The
// crowd checks nothing itself and leaves that to package chatmodel.
//
// Ordinary simulated clients cannot do this, because each of their calls needs a stream and an outbox slot, and their
// history may contain only a few rejections that the linearizability checker has no rule for. The crowd therefore runs
// last, calls the servers directly and gets its knowledge of the state from the model.
package crowd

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

// Cluster is what the crowd needs of a world. Servers are named by any number: it picks one of those that are up.
type Cluster interface {
	turns
	// Commit gives commands to the leader and queries to a server, all at once, and waits for the results
	// of the commands.
	Commit(orders []Order, server int, queries []Order)
	// Attach asks a server for a feed of a device, and returns a way to reach it again.
	Attach(server int, in replica.Attach) func(replica.Input)
	// Wait lets the world go on until something is so, or for a moment at most.
	Wait(until func() bool)
	// Settle demands that all calls are answered, all feeds are pushed, and all acknowledgements reach the log.
	Settle()
	// Restart replaces a server's life. The next one may have to catch up by a snapshot.
	Restart(server int)
	// CatchUp demands that a server that is away comes back and catches up, although erase is called
	// again and again meanwhile.
	CatchUp(erase func())
	// Leap moves cluster time on.
	Leap(time.Duration)
	// Date is what the wall clock of a server shows.
	Date() int64
	// AwaitDate lets time pass until a date, and demands that all scheduled items which are due then are dealt with.
	AwaitDate(int64)
	// SubscriptionAt makes a valid subscription whose endpoint has a path.
	SubscriptionAt(path string) chat.Subscribe
	// Recalls says that people show old values again.
	Recalls() bool
	// Over says that the world has failed.
	Over() bool
}

// Order is a command or a query of a device, or without a device the query of an operator.
type Order struct {
	Device  chat.DeviceID
	Command chat.Command
	Query   replica.Query
	Invite  chat.InviteHash
	Token   chat.Token      // if not zero, the command is a first contact with this token, whoever has the device's id
	Bot     chat.InviteHash // if not zero, the query comes with this token and without a device
	Proof   *proofs.Proof   // nil: the one that the account takes
}

// TokenOf is the token of a device that the crowd has made.
func TokenOf(id chat.DeviceID) chat.Token { return chat.Token(append(id[:], id[:]...)) }

type crowd struct {
	cluster Cluster
	model   *chatmodel.Model
	upTo    func(n int) int // draws from 0 to n-1

	names   []string
	feeds   map[string]*feed // by name; looked up only
	untold  []int            // stories
	orders  []Order          // of the next round
	queries []Order
	serial  uint64 // makes texts, devices and feeds unique
	left    int    // commands to give
	memory  memory

	conversational     bool // it also tries the rules of threads, reactions, groups and guests
	untoldConversation []int
	erasing            bool // it also tries the rules of erasure
	untoldErasure      []int
	all                bool // it also makes furtherMoves
}

// Interests are the rules on which a crowd spends most of its commands.
type Interests struct {
	Conversation bool // core/chat/rules/conversations.md
	Erasure      bool // core/chat/rules/erasure.md
	Later        bool // core/chat/rules/later.md
	All          bool // also the features of furtherMoves
}

// Run lets a crowd give about so many commands.
func Run(cluster Cluster, model *chatmodel.Model, upTo func(n int) int, commands int, in Interests) {
	c := &crowd{cluster: cluster, model: model, upTo: upTo, left: commands, conversational: in.Conversation ||
		in.Erasure || in.All, erasing: in.Erasure, feeds: map[string]*feed{}}
	c.turn("chat", 0)
	if c.all = in.All; c.all {
		c.require(pick(c, chat.Rooms, chat.Teams, chat.Upkeep, chat.NewestLevel))
	}
	c.gather()
	upgradeAt := commands - c.upTo(400)
	for n := 1; c.left > 0 && !cluster.Over(); n++ {
		c.left--
		if c.turn("logins", n) {
			c.enterAll()
		}
		switch {
		case !c.turn("chat", n):
		case c.left < upgradeAt && model.Level() < chat.NewestLevel:
			c.cleanUp()
		case c.all && model.Level() >= chat.Teams && !c.oneIn(4):
			pick(c, c.furtherMoves()...)(c.somebody())
			c.mingle(4)
		case in.Later && c.oneIn(4):
			c.useLater(c.somebody())
		case c.erases() && c.oneIn(3):
			c.tellErasureStory()
		case c.converses() && c.oneIn(2):
			c.tellConversationStory()
		case c.oneIn(2):
			c.tellStory()
		default:
			c.mingle(5 + c.upTo(10))
		}
		if cluster.Recalls() && c.turn("old values", n) {
			c.showOldValues()
			c.showOldValues()
		}
	}
	if c.all && c.turn("email", 0) {
		c.tellEmailStory()
	}
	c.turn("end of chat", 0)
	c.commit()
	for _, name := range slices.Concat(c.names, c.names) {
		c.acknowledge(name)
	}
	cluster.Settle()
	c.restartAndLook()
}

// furtherMoves lists what only a crowd with Interests.All does. Each move takes the name of a person. A new command
// gets its move here, so that generated plans keep their traces.
func (c *crowd) furtherMoves() []func(name string) {
	return []func(string){
		c.endDevices, c.resetPassword, c.manageRoom, c.manageAccount, c.eraseUser, c.reachLimits, c.moderate,
		c.signInOften, c.addGuest,
		c.changeSubscription, c.chooseNotifications, c.answerAlert,
		c.useOptions, c.useOptions,
		c.useUserGroups, c.useUserGroups,
		c.askForEmoji,
		c.arrangeSidebar,
		c.useLater, c.useLater, c.useLater,
		c.useHook, c.useBot, c.depart, c.cleanUpReaders,
		c.importAccounts, c.importConversation, c.importConversation, c.ageImports, c.restoreRoom,
	}
}

// require asks for a feature level. A leader raises the level once a second at most, and until then refuses at once
// what needs it. With one server no time passes meanwhile, so a crowd that does not wait may spend all its commands on
// refusals.
func (c *crowd) require(level uint8) {
	c.order(Order{Query: replica.Require{Level: level}})
	c.commit()
	for waits := 0; c.all && c.model.Level() < level && waits < 100; waits++ {
		c.cluster.Wait(func() bool { return c.model.Level() >= level })
	}
}

// operate gives a command of an operator, with the orders that have gathered.
func (c *crowd) operate(cmd chat.Command) {
	c.order(Order{Query: replica.Operate{Command: cmd}})
	c.commit()
}

// gather signs people up, some with names that are easily confused, and draws the settings. One account
// may have a past.
func (c *crowd) gather() {
	c.names = []string{"Ann", "bob", "bob.", "Z-z_", pick(c, "u0", "u1", "e")}[:3+c.upTo(3)]
	c.operate(chat.Set{Name: "registration", Value: "open"})
	c.enterAll()
	c.set("max-body", "600", "send-burst", "1000", "send-rate", pick(c, "0", "1000"), "max-devices",
		pick(c, "2", "3", "16"),
		"max-queue", pick(c, "9", "20", "41", "10000", "10000"), "page-messages", pick(c, "4", "500"), "page-accounts",
		pick(c, "3", "1000"))
	for _, name := range c.names {
		if c.oneIn(2) {
			c.attach(name)
		}
	}
}

func (c *crowd) oneIn(n int) bool { return c.upTo(n) == 0 }

func pick[T any](c *crowd, list ...T) T { return list[c.upTo(len(list))] }

func (c *crowd) next() uint64 { c.serial++; return c.serial }

func (c *crowd) account(name string) *chatmodel.Account { return c.model.Named(name, chatmodel.Now) }

// device is one with which a person may read, or nil.
func (c *crowd) device(name string) *chatmodel.Device {
	a := c.account(name)
	if a == nil || len(a.Devices) == 0 {
		return nil
	}
	start := c.upTo(len(a.Devices))
	for i := range a.Devices {
		if d := a.Devices[(start+i)%len(a.Devices)]; d.MayRead(chatmodel.Now) {
			return d
		}
	}
	return nil
}

// stranger is a device that no server knows.
func (c *crowd) stranger() (id chat.DeviceID) {
	binary.BigEndian.PutUint64(id[:], c.next())
	id[0] = byte(c.upTo(256))
	return id
}

func (c *crowd) label() string { return fmt.Sprint("crowd.", c.next()) }

// enterAll gives everybody an account and a device, unless they are suspended or refused. Guests do not
// stay guests for long.
func (c *crowd) enterAll() {
	for _, name := range c.names {
		switch a := c.account(name); {
		case a == nil:
			c.signup(c.spell(name), chat.InviteHash{})
		case a.Suspended && c.oneIn(2):
			c.operate(chat.Resume{Name: name})
		case a.Guest() && c.oneIn(3):
			c.operate(chat.SetRole{Name: name})
		case c.device(name) == nil:
			c.login(name, true)
		}
	}
	c.commit()
}

func (c *crowd) signup(name string, invite chat.InviteHash) {
	id := c.stranger()
	c.order(Order{Device: id, Command: chat.Signup{Name: name, Token: TokenOf(id), Label: c.label()}, Invite: invite})
}

// login is on a new device, or on one that the account has.
func (c *crowd) login(name string, takeover bool) {
	id := c.stranger()
	if a := c.account(name); a != nil && len(a.Devices) > 0 && c.oneIn(3) {
		id = pick(c, a.Devices...).ID
	}
	c.order(Order{
		Device: id, Command: chat.Login{Name: c.spell(name), Token: TokenOf(id), Label: c.label(), Takeover: takeover},
	})
}

func (c *crowd) order(o Order) {
	c.orders = append(c.orders, o)
	c.left--
}

// do adds commands of a person to the next round.
func (c *crowd) do(name string, commands ...chat.Command) {
	if d := c.device(name); d != nil {
		for _, cmd := range commands {
			c.order(Order{Device: d.ID, Command: cmd})
		}
	}
}

// reader is a device of a person that now and then is fenced, or nil.
func (c *crowd) reader(name string) *chatmodel.Device {
	if a := c.account(name); a != nil && len(a.Devices) > 0 && c.oneIn(16) {
		return pick(c, a.Devices...)
	}
	return c.device(name)
}

// ask adds queries of a person to the next round.
func (c *crowd) ask(name string, queries ...replica.Query) {
	d := c.reader(name)
	for _, q := range queries {
		if d != nil {
			c.queries = append(c.queries, Order{Device: d.ID, Query: q})
		}
	}
}

// commit ends a round.
func (c *crowd) commit() {
	if len(c.orders)+len(c.queries) > 0 && !c.cluster.Over() {
		c.remember(c.orders, c.queries)
		c.cluster.Commit(c.orders, c.upTo(12), c.queries)
	}
	c.orders = nil
	c.queries = nil
}

// administrator is the first person, who is made one if need be.
func (c *crowd) administrator() string {
	if a := c.account(c.names[0]); a != nil && !a.Admin() {
		c.operate(chat.SetRole{Name: a.Name, Admin: true})
	}
	return c.names[0]
}

// set takes pairs of a name and a value.
func (c *crowd) set(pairs ...string) {
	for i := 0; i < len(pairs); i += 2 {
		c.do(c.administrator(), chat.Set{Name: pairs[i], Value: pairs[i+1]})
	}
	c.commit()
}

// feed is the newest one of a person.
type feed struct {
	send   func(replica.Input)
	sub    uint64
	device *chatmodel.Device
}

// attach reads a person's feed again, from a little way back. A quarter of the readers know no rooms.
func (c *crowd) attach(name string) { c.attachBack(name, uint64(8+c.upTo(16))) }

func (c *crowd) attachBack(name string, events uint64) {
	d := c.reader(name)
	if d == nil {
		return
	}
	if old := c.feeds[name]; old != nil && old.device.MayRead(chatmodel.Now) {
		old.send(replica.Detach{Sub: old.sub})
	}
	length := d.Account.Length(chatmodel.Now)
	in := replica.Attach{Sub: c.next(), Device: [16]byte(d.ID), After: length - min(length, events)}
	if waiting := d.Account.Waiting(); waiting < 30 { // what a feed skips counts as acknowledged
		in.After = min(in.After, length-waiting)
		in.FromCursor = c.oneIn(4)
	}
	if !c.oneIn(4) {
		in.Level = chat.NewestLevel
		in.Reads = !c.oneIn(4)
	}
	if c.conversational {
		in.Level = min(in.Level, pick(c, chat.Rooms, chat.Teams, chat.Teams, chat.Teams))
		in.Live = !c.oneIn(4)
	}
	c.feeds[name] = &feed{c.cluster.Attach(c.upTo(12), in), in.Sub, d}
}

// acknowledge confirms what a person's feed has sent, or a part of it, and some of the direct messages.
func (c *crowd) acknowledge(name string) {
	f := c.feeds[name]
	if f == nil || !f.device.MayRead(chatmodel.Now) {
		c.attach(name)
		return
	}
	a := f.device.Account
	in := replica.Ack{Sub: f.sub, N: a.Length(chatmodel.Now), Now: true}
	if c.oneIn(3) {
		in.N -= uint64(c.upTo(int(a.Waiting()) + 1))
	}
	for range 2 {
		if v := c.conversation(name, !c.oneIn(8)); v != nil {
			in.Marks = append(in.Marks, chat.Mark{Conversation: v.ID, Seq: uint64(c.upTo(int(v.Last()) + 3))})
		}
	}
	f.send(in)
}

// drain has people acknowledge their feeds, so that a story finds space there.
func (c *crowd) drain(names ...string) {
	for _, name := range names {
		if a := c.account(name); a != nil && a.Waiting() > 2 {
			c.attach(name)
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
