package world

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/coverage"
	"parley/sim/internal/crowd"
	"parley/sim/plan"
)

// user is the person behind a client: what it is up to, crash or no crash.
type user struct {
	Account       int  // whose account it uses; its own, or somebody else's for a while
	member        bool // logged in, as far as it knows
	relogin       bool // fenced: logs in again on the same device
	again         bool // did so
	signup        bool // believes that the account does not exist
	takeover      bool
	visit         int  // items left as somebody else
	entering      bool // a login or signup is under way …
	entrance      int  // … this one: what comes of an earlier one means nothing any more
	asking        bool
	uploading     bool // it is asking for that
	resting       bool
	finished      bool
	Conversations [][2]chat.UID // conversations it has met
	inserted      []func()      // steps that a fault has put before the rest of the script
	settled       []settledCall
	repeats       uint64
	Invite        chat.InviteHash // with which it signs up as a guest
	resetCode     chat.InviteHash // of the link that it has tried last …
	resets        bool            // … or tries with its next device
	Missed        chat.Event      // the last catch-up event of a room, until it reads there

	Mistypes     bool // its password, until a server has said so
	outOfGuesses bool // at its own account, since it last got in
	overconfirms bool // its next command claims that its own answer has come
}

func raftIndex(i uint64) raft.Index { return raft.Index(i) }

// next goes on with whatever is next, unless something is under way.
func (c *Client) next() {
	c.awake()
	held := !c.member && c.machine != nil && c.machine.Stopped() != "" // what is left waits for a login
	awaitsAnswer := len(c.ops) > 0 && !held
	switch {
	case !c.up || c.finished || c.isOccupied() || awaitsAnswer:
	case !c.member:
		c.enter()
	case c.Account != c.Number && c.visit == 0:
		c.leave()
	case len(c.inserted) > 0:
		step := c.inserted[0]
		c.inserted = c.inserted[1:]
		c.rest(100*time.Millisecond, func() {
			step()
			c.next()
		})
	case c.item < len(c.script):
		op := c.script[c.item]
		c.item++
		c.visit = max(0, c.visit-1)
		c.rest(time.Duration(op.Rest), func() { c.Do(op) })
	default:
		c.finished = true
	}
}

// isOccupied says that the person is asking, resting or signing in.
func (c *Client) isOccupied() bool { return c.asking || c.resting || c.entering }

// awake notices what the answer to a forgotten command has told the machine.
func (c *Client) awake() {
	if c.machine == nil || !c.member {
		return
	}
	switch c.machine.Stopped() {
	case string(chat.Fenced):
		c.member = false
		c.relogin = true
		c.takeover = true
	case string(replica.WrongEpoch):
		c.startOver()
	case string(session.NoSession):
		c.member = false
		c.relogin = false
		c.signup = false
	}
}

func (c *Client) rest(d time.Duration, then func()) {
	c.resting = true
	c.Later(d, "rested", func() {
		c.resting = false
		then()
	})
}

// pause is a rest for nothing, unless there is one already.
func (c *Client) pause(d time.Duration) {
	if !c.resting {
		c.rest(d, c.next)
	}
}

// Do carries out an operation, and goes on when nothing of it is under way any more.
func (c *Client) Do(op plan.Op) {
	if c.Number < c.World.Plan.Clients && c.World.Focused(crowd.OneAccount, c.Roll("focus", op.ID)) && c.Account != 0 {
		op.To = 0
	}
	if do := c.World.ops[op.Kind]; do != nil && !c.showsOldValues(op) {
		do(c, c.Roll("op", op.ID), op)
	}
	c.next()
}

// Send submits a command. The client goes on with its script when all its commands are answered.
func (c *Client) Send(cmd chat.Command) {
	if c.recalls() {
		c.World.people.keep(c, cmd)
	}
	c.afterStall(func() { c.Submit(cmd, false, c.Answered) })
}

// Visit has the client use another account for its next three operations: it signs up under that name, or else logs in.
func (c *Client) Visit(account int, signup, takeover bool) {
	c.Account = account
	c.visit = 3
	c.member = false
	c.relogin = false
	c.signup = signup
	c.takeover = takeover
	c.Invite = c.someCode(c.Invite)
}

// UseReset is a Visit with a reset link. If that does not work, the client logs in.
func (c *Client) UseReset(account int, code chat.InviteHash) {
	c.Visit(account, false, true)
	c.resetCode = c.someCode(code)
	c.resets = true
}

// IsIdle says that the person is signed in, and has not gone on to something else.
func (c *Client) IsIdle() bool {
	return c.member && !c.finished && !c.isOccupied() && len(c.ops) == 0
}

// Device returns the id and the token of the client's present device.
func (c *Client) Device() (session.DeviceID, session.Token) { return c.dev.id, c.dev.token }

// ReadUnjudged sends a query for which the judge has no model, and gives the reply to a function if there is one.
func (c *Client) ReadUnjudged(q replica.Query, then func(*replica.Reply)) {
	c.asking = true
	c.ask(q, func(reply *replica.Reply, code string) {
		c.asking = false
		if reply != nil {
			then(reply)
		}
		c.Answered(nil, code)
	})
}

// Read sends a query, and goes on with the script when it is answered.
func (c *Client) Read(q replica.Query) {
	if c.recalls() {
		c.World.people.queries = append(c.World.people.queries, q)
	}
	c.afterStall(func() { c.read(q) })
}

func (c *Client) read(q replica.Query) {
	c.asking = true
	c.ask(q, func(r *replica.Reply, code string) {
		c.asking = false
		c.Answered(r, code)
	})
}

// everything lists the reads that show all that the person has met.
func (c *Client) everything() (list []replica.Query) {
	for _, f := range c.World.features {
		if f.FinalReads != nil {
			list = append(list, f.FinalReads(c)...)
		}
	}
	return list
}

// readAll asks one query after the other, and is then finished.
func (c *Client) readAll(list []replica.Query) {
	c.asking = len(list) > 0
	c.finished = len(list) == 0
	if c.asking {
		c.ask(list[0], func(*replica.Reply, string) { c.readAll(list[1:]) })
	}
}

// Answered draws the conclusions from an answer.
func (c *Client) Answered(r *replica.Reply, code string) {
	switch code {
	case string(chat.Fenced):
		c.member = false
		c.relogin = true
		c.takeover = true
	case string(replica.WrongEpoch):
		c.startOver()
	case string(session.NoSession):
		c.member = false
		c.relogin = false
		c.signup = false
	case string(chat.QueueFull):
		c.pause(2 * time.Second)
	}
	if r != nil && r.Result.Members[0] != 0 && code == "" {
		c.meet(r.Result.Members)
	}
	c.next()
}

func (c *Client) meet(conv [2]chat.UID) {
	for _, k := range c.Conversations {
		if k == conv {
			return
		}
	}
	c.Conversations = append(c.Conversations, conv)
}

// enter signs up or logs in.
func (c *Client) enter() {
	if c.awaitsCredential() {
		return
	}
	if !c.relogin {
		c.newDevice()
	}
	label := fmt.Sprintf("c%d.%d", c.Number, c.dev.count)
	var cmd chat.Command = chat.Login{Name: AccountName(c.Account), Token: chat.Token(c.dev.token), Label: label,
		Takeover: c.takeover}
	if in := (chat.SignIn{Name: AccountName(c.Account), Token: chat.Token(c.dev.token), Label: label,
		Takeover: c.takeover}); c.World.model().NeedsNoPassword(in) {
		cmd = in
	}
	if c.signup && !c.relogin {
		cmd = chat.Signup{Name: AccountName(c.Account), Token: chat.Token(c.dev.token), Label: label}
	}
	if c.resets && !c.relogin {
		cmd = chat.UseReset{Name: AccountName(c.Account), Token: chat.Token(c.dev.token), Label: label}
		c.resets = false
	}
	c.entering = true
	c.entrance++
	nth := c.entrance
	c.Submit(cmd, c.relogin, func(r *replica.Reply, code string) {
		if nth != c.entrance {
			c.entering = c.entering && c.awaitsLogin() // the later one may have died before it was in the outbox
			c.next()
			return
		}
		c.entered(code)
	})
}

// guessAgain is how long a person waits who was told of too many guesses.
const guessAgain = time.Second

func (c *Client) entered(code string) {
	was := c.relogin
	c.relogin = false
	c.entering = false
	switch code {
	case "":
		c.member = true
		c.takeover = false
		c.outOfGuesses = false
		c.feed.over = false
		c.again = c.again || was
		if was {
			c.take(session.Resume{})
			c.retrySecrets()
		}
		c.startFeed()
	case string(chat.NameTaken):
		c.signup = false
	case string(chat.NoSuchUser):
		if c.Account != c.Number {
			c.Account = c.Number
		} else {
			c.signup = true
		}
	case string(chat.LoggedInElsewhere):
		c.takeover = c.Roll("takeover", uint64(c.entrance)).UpTo(3) > 0
		c.pause(200 * time.Millisecond)
		return
	case string(chat.Suspended), string(chat.NoSuchInvite), string(chat.RegistrationClosed), string(chat.InviteNeeded):
		c.shutOut()
	case string(chat.TooManyDevices):
		c.finished = c.Account == c.Number
		c.Account = c.Number
	case string(replica.Guesses):
		c.outOfGuesses = c.outOfGuesses || c.Account == c.Number
		c.pause(guessAgain)
	case string(chat.Fenced): // what the machine held back while it was stopped
		c.relogin = was
		c.takeover = true
	case string(chat.Retry), string(session.NoSession), string(replica.BadPassword), string(chat.DeviceInUse),
		string(chat.NoSuchReset):
	case string(chat.BadProof), string(chat.ProofSpent), string(chat.ProviderAway), string(chat.NotAdmitted),
		string(chat.CompanySignIn),
		string(chat.CodeNeeded), string(chat.BadCode), string(chat.CodeUsed): // the next try has a new proof
	default:
		c.World.fail("client", "c%d: login answered with %q", c.Number, code)
		return
	}
	c.next()
}

// leave ends a visit.
func (c *Client) leave() {
	c.Submit(chat.Logout{}, false, func(r *replica.Reply, code string) {
		c.Account = c.Number
		c.member = false
		c.relogin = false
		c.takeover = true
		c.next()
	})
}

// concluded notes what a Logout or DeleteAccount that succeeded means.
func (c *Client) concluded(cmd chat.Command) {
	switch cmd.(type) {
	case chat.Passwd:
		c.World.Mark(coverage.PasswordChanged, c.Name)
	case chat.ResetPassword:
		c.World.Mark(coverage.PasswordReset, c.Name)
	case chat.Logout:
		c.member = false
		c.relogin = false
	case chat.DeleteAccount:
		c.member = false
		c.relogin = false
		c.signup = true
	}
}

// AccountName is the name of the account of that number.
func AccountName(account int) string { return fmt.Sprintf("u%d", account) }

// shutOut has a person try their own account a little later. Each try costs a part of the script: nobody
// may ever resume it.
func (c *Client) shutOut() {
	if c.Number >= c.World.Plan.Clients { // the probe of the liveness phase has to get in
		for i, s := range c.World.core() {
			s.Operate(c.Roll("reopen", uint64(c.entrance<<8|i)), chat.Set{Name: "registration", Value: "open"})
		}
		c.pause(50 * time.Millisecond)
		return
	}
	if c.Account == c.Number {
		c.item = min(c.item+3, len(c.script))
		if c.outOfGuesses { // a login to an account that does not exist is a guess, so each further try would take 30 s
			c.item = len(c.script)
		}
		c.finished = c.item == len(c.script)
	}
	c.Account = c.Number
	c.signup = false
	c.takeover = true
	c.pause(300 * time.Millisecond)
}

// inviteFor is the invite that goes with a command.
func (c *Client) inviteFor(cmd chat.Command) chat.InviteHash {
	if _, signup := cmd.(chat.Signup); signup && c.Account >= FirstGuest {
		return c.Invite
	}
	if _, reset := cmd.(chat.UseReset); reset {
		return c.resetCode
	}
	return chat.InviteHash{}
}

// The accounts of guests are few, so that some find their name taken.
const (
	FirstGuest = 1000
	Guests     = 16
)
