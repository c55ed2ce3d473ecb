package client

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// user is the state of the simulated user behind a client. It survives client crashes.
type user struct {
	Account       int  // the account in use: the client's own, or temporarily another
	member        bool // the user believes that it is signed in
	needsRelogin  bool // the device was fenced, and the user will sign in on it again
	again         bool // the user has signed in again on a fenced device
	signup        bool // the user believes that the account doesn't exist
	takeover      bool
	visitOpsLeft  int  // operations left before the user returns to its own account
	entering      bool // a sign-in or sign-up is in progress
	loginAttempt  int  // numbers the sign-in attempts, so that results of earlier ones are ignored
	asking        bool
	uploading     bool // the pending request is an upload
	resting       bool
	finished      bool
	Conversations [][2]chat.UID // the direct conversations that the user has seen
	insertedSteps []func()      // steps that a fault has inserted before the rest of the script
	nextRound     func()        // continues the move in progress, or is nil
	settled       []settledCall
	repeats       uint64
	Invite        chat.InviteHash // the invite with which the user signs up as a guest
	resetCode     chat.InviteHash // the code of the most recent password reset link
	usesReset     bool            // the next sign-in uses resetCode
	// Missed is the last feed event that told the user to catch up on a room. It is kept until the user reads that
	// room.
	Missed chat.Event

	Mistypes      bool // the user sends a wrong password until a server rejects it
	hitGuessLimit bool // the user's own account has hit the guess limit since the last sign-in
	overconfirms  bool // the next command falsely acknowledges its own response
}

func raftIndex(i uint64) raft.Index { return raft.Index(i) }

// next starts the user's next action, unless one is in progress. It is called again whenever an action finishes.
// Signing in comes first, then any action that was started or inserted, and then the next operation of the plan's
// script.
func (c *Client) next() {
	c.syncSessionState()
	// The remaining commands are waiting for a sign-in.
	held := !c.member && c.machine != nil && c.machine.Stopped() != ""
	awaitsAnswer := len(c.ops) > 0 && !held
	switch {
	case !c.up || c.finished || c.isOccupied() || awaitsAnswer:
	case !c.member:
		c.nextRound = nil
		c.signInOrSignUp()
	case c.nextRound != nil:
		round := c.nextRound
		c.nextRound = nil
		round()
		c.next()
	case c.Account != c.Number && c.visitOpsLeft == 0:
		c.leaveVisitedAccount()
	case len(c.insertedSteps) > 0:
		step := c.insertedSteps[0]
		c.insertedSteps = c.insertedSteps[1:]
		c.pauseThen(100*time.Millisecond, func() {
			step()
			c.next()
		})
	case c.item < len(c.script):
		op := c.script[c.item]
		c.item++
		c.visitOpsLeft = max(0, c.visitOpsLeft-1)
		c.pauseThen(time.Duration(op.Rest), func() { c.Do(op) })
	default:
		c.finished = true
	}
}

// isOccupied reports whether the user is waiting for a read, pausing or signing in.
func (c *Client) isOccupied() bool { return c.asking || c.resting || c.entering }

// syncSessionState updates the user if the session machine has stopped. The response that stopped it may belong to a
// command that the user no longer tracks.
func (c *Client) syncSessionState() {
	if c.machine == nil || !c.member {
		return
	}
	switch c.machine.Stopped() {
	case string(chat.Fenced):
		c.member = false
		c.needsRelogin = true
		c.takeover = true
	case string(replica.WrongEpoch):
		c.signInAfterHistoryChange()
	case string(session.NoSession):
		c.member = false
		c.needsRelogin = false
		c.signup = false
	}
}

func (c *Client) pauseThen(d time.Duration, then func()) {
	c.resting = true
	c.Later(d, "rested", func() {
		c.resting = false
		then()
	})
}

// pause delays the next action by d, unless the user is already pausing.
func (c *Client) pause(d time.Duration) {
	if !c.resting {
		c.pauseThen(d, c.next)
	}
}

// Do performs an operation. The script continues when all of the operation's requests have finished.
func (c *Client) Do(op plan.Op) {
	if c.Number < c.Cluster.Plan.Clients && c.Pool.Focused(chatfuzz.OneAccount, c.Roll("focus", op.ID)) && c.Account != 0 {
		op.To = 0
	}
	if do := c.Pool.ops[op.Kind]; do != nil && !c.maybeReuseOldCall(op) {
		do(c, c.Roll("op", op.ID), op)
	}
	c.next()
}

// Send submits a command. The script continues when all the client's commands have responses.
func (c *Client) Send(cmd chat.Command) {
	if c.reusesValues() {
		c.Pool.userState.remember(c, cmd)
	}
	c.afterStall(func() { c.Submit(cmd, false, c.Answered) })
}

// SwitchAccount makes the client use another account for its next three operations. It signs up with that name or signs in.
func (c *Client) SwitchAccount(account int, signup, takeover bool) {
	c.Account = account
	c.visitOpsLeft = 3
	c.member = false
	c.needsRelogin = false
	c.signup = signup
	c.takeover = takeover
	c.Invite = c.maybeReuseCode(c.Invite)
}

// UseReset is like SwitchAccount, but uses a password reset link. If the link fails, the client signs in normally.
func (c *Client) UseReset(account int, code chat.InviteHash) {
	c.SwitchAccount(account, false, true)
	c.resetCode = c.maybeReuseCode(code)
	c.usesReset = true
}

// IsIdle reports whether the user is signed in, has not finished and has nothing in progress.
func (c *Client) IsIdle() bool {
	return c.member && !c.finished && !c.isOccupied() && len(c.ops) == 0
}

// Device returns the ID and token of the client's current device.
func (c *Client) Device() (session.DeviceID, session.Token) { return c.dev.id, c.dev.token }

// ReadUnmodeled sends a query that the linearizability checker doesn't model. If a reply arrives, it is passed to then.
func (c *Client) ReadUnmodeled(q replica.Query, then func(*replica.Reply)) {
	c.asking = true
	c.AskQuery(q, func(reply *replica.Reply, code string) {
		c.asking = false
		if reply != nil {
			then(reply)
		}
		c.Answered(nil, code)
	})
}

// Read sends a query, and continues the script when the response arrives.
func (c *Client) Read(q replica.Query) {
	if c.reusesValues() {
		c.Pool.userState.queries = append(c.Pool.userState.queries, q)
	}
	c.afterStall(func() { c.read(q) })
}

func (c *Client) read(q replica.Query) {
	c.asking = true
	c.AskQuery(q, func(r *replica.Reply, code string) {
		c.asking = false
		c.Answered(r, code)
	})
}

// ReadAll sends the queries one at a time, and then marks the client as finished.
func (c *Client) ReadAll(list []replica.Query) {
	c.asking = len(list) > 0
	c.finished = len(list) == 0
	if c.asking {
		c.AskQuery(list[0], func(*replica.Reply, string) { c.ReadAll(list[1:]) })
	}
}

// Answered updates the user's state from a response, and continues the script.
func (c *Client) Answered(r *replica.Reply, code string) {
	switch code {
	case string(chat.Fenced):
		c.member = false
		c.needsRelogin = true
		c.takeover = true
	case string(replica.WrongEpoch):
		c.signInAfterHistoryChange()
	case string(session.NoSession):
		c.member = false
		c.needsRelogin = false
		c.signup = false
	case string(chat.QueueFull):
		c.pause(2 * time.Second)
	}
	if r != nil && r.Result.Members[0] != 0 && code == "" {
		c.rememberConversation(r.Result.Members)
	}
	c.next()
}

func (c *Client) rememberConversation(conv [2]chat.UID) {
	for _, k := range c.Conversations {
		if k == conv {
			return
		}
	}
	c.Conversations = append(c.Conversations, conv)
}

// signInOrSignUp submits the command that authenticates the user: a sign-in, a sign-up or a password reset.
func (c *Client) signInOrSignUp() {
	if c.awaitsCredential() {
		return
	}
	if !c.needsRelogin {
		c.newDevice()
	}
	label := fmt.Sprintf("c%d.%d", c.Number, c.dev.count)
	var cmd chat.Command = chat.Login{Name: AccountName(c.Account), Token: chat.Token(c.dev.token), Label: label,
		Takeover: c.takeover}
	if in := (chat.SignIn{Name: AccountName(c.Account), Token: chat.Token(c.dev.token), Label: label,
		Takeover: c.takeover}); c.Cluster.Model().NeedsNoPassword(in) {
		cmd = in
	}
	if c.signup && !c.needsRelogin {
		cmd = chat.Signup{Name: AccountName(c.Account), Token: chat.Token(c.dev.token), Label: label}
	}
	if c.usesReset && !c.needsRelogin {
		cmd = chat.UseReset{Name: AccountName(c.Account), Token: chat.Token(c.dev.token), Label: label}
		c.usesReset = false
	}
	c.entering = true
	c.loginAttempt++
	nth := c.loginAttempt
	c.Submit(cmd, c.needsRelogin, func(r *replica.Reply, code string) {
		if nth != c.loginAttempt {
			// A crash may have lost the later attempt before it reached the outbox.
			c.entering = c.entering && c.awaitsLogin()
			c.next()
			return
		}
		c.handleSignInResult(code)
	})
}

// guessRetryDelay is how long a user waits after hitting the limit on password guesses.
const guessRetryDelay = time.Second

func (c *Client) handleSignInResult(code string) {
	was := c.needsRelogin
	c.needsRelogin = false
	c.entering = false
	switch code {
	case "":
		c.member = true
		c.takeover = false
		c.hitGuessLimit = false
		c.feed.ended = false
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
		c.takeover = c.Roll("takeover", uint64(c.loginAttempt)).UpTo(3) > 0
		c.pause(200 * time.Millisecond)
		return
	case string(chat.Suspended), string(chat.Paused), string(chat.NoSuchInvite), string(chat.RegistrationClosed),
		string(chat.InviteNeeded):
		c.handleLockout()
	case string(chat.TooManyDevices):
		c.finished = c.Account == c.Number
		c.Account = c.Number
	case string(replica.Guesses):
		c.hitGuessLimit = c.hitGuessLimit || c.Account == c.Number
		c.pause(guessRetryDelay)
	case string(chat.Fenced): // the session machine held this command back while it was stopped
		c.needsRelogin = was
		c.takeover = true
	case string(chat.Retry), string(session.NoSession), string(replica.BadPassword), string(chat.DeviceInUse),
		string(chat.NoSuchReset):
	case string(chat.BadProof), string(chat.ProofSpent), string(chat.ProviderAway), string(chat.NotAdmitted),
		string(chat.CompanySignIn),
		string(chat.CodeNeeded), string(chat.CodeUsed): // the next attempt uses a new proof
	case string(chat.BadCode):
		if c.Cluster.Model().AccountNamed(AccountName(c.Account), chatmodel.Now).HasNoFactorLeft() {
			c.handleLockout()
		} else { // each attempt leaves a tombstone, and too many of those make every sign-in wait
			c.pause(guessRetryDelay)
		}
	default:
		c.Cluster.Fail("client", "c%d got the unexpected sign-in response %q", c.Number, code)
		return
	}
	c.next()
}

// leaveVisitedAccount signs out of a visited account and returns to the client's own.
func (c *Client) leaveVisitedAccount() {
	c.Submit(chat.Logout{}, false, func(r *replica.Reply, code string) {
		c.Account = c.Number
		c.member = false
		c.needsRelogin = false
		c.takeover = true
		c.next()
	})
}

// handleSuccess updates the user's state and the coverage points after a command succeeds.
func (c *Client) handleSuccess(cmd chat.Command) {
	switch cmd.(type) {
	case chat.Passwd:
		c.Cluster.Mark(coverage.PasswordChanged, c.Name)
	case chat.ResetPassword:
		c.Cluster.Mark(coverage.PasswordReset, c.Name)
	case chat.Logout:
		c.member = false
		c.needsRelogin = false
	case chat.DeleteAccount:
		c.member = false
		c.needsRelogin = false
		c.signup = true
	}
}

// AccountName returns the name of the account with this index.
func AccountName(account int) string { return fmt.Sprintf("u%d", account) }

// handleLockout makes a rejected user try its own account a little later. Each attempt skips part of the script, so
// that the client finishes even if the account stays suspended.
func (c *Client) handleLockout() {
	if c.Number >= c.Cluster.Plan.Clients { // the liveness probe must be able to sign in
		for i, s := range c.Cluster.Core() {
			s.Operate(c.Roll("reopen", uint64(c.loginAttempt<<8|i)), chat.Set{Name: "registration", Value: "open"})
		}
		c.pause(50 * time.Millisecond)
		return
	}
	if c.Account == c.Number {
		c.item = min(c.item+3, len(c.script))
		// Signing in to a missing account counts as a guess, so each further attempt would take 30 s.
		if c.hitGuessLimit {
			c.item = len(c.script)
		}
		c.finished = c.item == len(c.script)
	}
	c.Account = c.Number
	c.signup = false
	c.takeover = true
	c.pause(300 * time.Millisecond)
}

// inviteFor returns the invite or reset code to send with a command.
func (c *Client) inviteFor(cmd chat.Command) chat.InviteHash {
	if _, signup := cmd.(chat.Signup); signup && c.Account >= FirstGuest {
		return c.Invite
	}
	if _, reset := cmd.(chat.UseReset); reset {
		return c.resetCode
	}
	return chat.InviteHash{}
}

// There are only a few guest account names, so that some sign-ups collide.
const (
	FirstGuest = 1000
	Guests     = 16
)

// Operations on scheduled items. Package workload implements them.
const (
	// Schedule a message to any conversation or thread, possibly with files or as a bot.
	DoSchedule plan.OpKind = "schedule"
	// Set a one-off or repeating reminder for oneself or a room, or an expiring status.
	DoRemind plan.OpKind = "remind"
	// DoRevisit changes, cancels, sends, snoozes or completes a scheduled message or reminder, often just as it becomes
	// due.
	DoRevisit plan.OpKind = "revisit"
	// DoLoseRight revokes a permission that a scheduled message or reminder needs, or lowers a limit.
	DoLoseRight plan.OpKind = "lose-right"
)

// HasScheduledItems reports whether the plan schedules messages or reminders.
func HasScheduledItems(p *plan.Plan) bool {
	return slices.ContainsFunc(p.Ops, func(op plan.Op) bool { return op.Kind == DoSchedule || op.Kind == DoRemind })
}

// SendAt is like Send, but waits until the true time reaches date. The client is idle until then.
func (c *Client) SendAt(date int64, cmd chat.Command) {
	c.pauseThen(time.Duration(max(0, date-c.Cluster.Date()))*time.Millisecond, func() {
		c.Send(cmd)
		c.next()
	})
}

// NextToken returns the token of the client's next device.
func (c *Client) NextToken() chat.Token { return chat.Token(c.drawDevice(c.dev.count + 1).token) }

// EventsDue returns the length of a client's feed according to the model, and whether its device may read the feed.
func (c *Client) EventsDue() (n uint64, reads bool) {
	d := c.Cluster.Checks.Ledger.Model.Device(chat.DeviceID(c.dev.id))
	if !d.MayRead(chatmodel.Now) {
		return 0, false
	}
	return d.Account.Length(chatmodel.Now), true
}
