package linearizability

import (
	"cmp"
	"fmt"
	"slices"
)

// missing says what a history shows that was there before it, or that somebody did who is not in it. Of such a part no
// verdict is possible, unless it is the server that made it up: that is so if whoever recorded knew all who took part,
// and if the account is not older than the first command.
func (ev *evidence) missing() string {
	c := newCensus(ev)
	for _, o := range ev.ops {
		if text := c.missingInCall(o); text != "" {
			return text
		}
	}
	for _, f := range ev.feeds {
		if text := c.missingInFeed(f); text != "" {
			return text
		}
	}
	if ev.whole {
		return ""
	}
	return cmp.Or(ev.missingRooms(c.made), ev.missingSignIns())
}

const nobodyHere = "whom nobody signed up here"

// A census lists the accounts and devices that the commands of a history explain.
type census struct {
	ev *evidence

	opened []bool // by device: it tried to sign up or log in, or needs neither
	begun  []bool // by device: it is seen from its number 1 on

	made        map[string]bool  // the folded names that may have been signed up
	firstSignup map[int32]uint64 // by key: when that was first called
	suspended   map[int32]bool   // by key: somebody tried to suspend or offboard it
	unanswered  bool             // a signup has no answer, so any uid may be its account's
	firstPos    uint64           // of the first command that changed something

	hasUserGroups bool // one may have been created
}

func newCensus(ev *evidence) *census {
	c := &census{
		ev: ev, opened: make([]bool, len(ev.devices)), begun: make([]bool, len(ev.devices)),
		made: map[string]bool{}, firstSignup: map[int32]uint64{}, suspended: map[int32]bool{}, firstPos: forever,
	}
	for o := range each(ev.ops, ev.denied) {
		c.add(o)
	}
	for _, device := range ev.tokenDevices {
		c.opened[device] = true
		c.begun[device] = true
	}
	return c
}

func (c *census) add(o *operation) {
	if o.isKind(AdminSuspend, AdminOffboard) {
		c.suspended[o.key] = true
	}
	if o.op == opSignup || o.op == opLogin || o.byOperator() || o.byServers() {
		c.opened[o.device] = true
	}
	if o.Dseq == 1 || o.byOperator() || o.byServers() {
		c.begun[o.device] = true
	}
	if o.makesAccount() && o.code() == "" {
		if t, known := c.firstSignup[o.key]; !known || o.call < t {
			c.firstSignup[o.key] = o.call
		}
		c.made[fold(o.userName())] = true
		c.unanswered = c.unanswered || o.unknown()
	}
	if o.namesUserGroup() && o.code() == "" {
		c.made[fold(o.userName())] = true
		c.hasUserGroups = c.hasUserGroups || o.isKind(AdminCreateUserGroup)
	}
	if o.pos() != 0 && !o.changesNothing() {
		c.firstPos = min(c.firstPos, o.pos())
	}
}

func (c *census) signedUp(name string) bool { return c.made[fold(name)] }

// mayBeOutsider says that an account may exist although the history lacks its signup. If all who took part were
// recorded, it must be older than the first command. Its uid shows that, being the position of its signup.
func (c *census) mayBeOutsider(uid uint64) bool {
	isOlder := c.ev.meta.Positions == PositionsEvery && 0 < uid && uid < c.firstPos
	return !c.ev.whole || isOlder
}

// unknownAuthor says that no signup explains the author of a message, who may exist all the same.
func (c *census) unknownAuthor(uid uint64) bool {
	return !c.unanswered && uid != 0 && c.ev.signupOf[uid] == nil && c.mayBeOutsider(uid)
}

// missingInCall is missing for one operation. A refusal shows no uid, so it never points beyond a whole history.
func (c *census) missingInCall(o *operation) string {
	partial := !c.ev.whole
	switch {
	case o.isKind(AdminOther) && o.outside():
	case partial && o.findsNameTaken() && !c.signedUp(o.userName()):
		return fmt.Sprintf("the name %s was taken by somebody %s", quoted(o.userName()), nobodyHere)
	case o.ok() && !c.opened[o.device], partial && o.refusedInSession() && !c.begun[o.device]:
		return fmt.Sprintf("device %s acts, but it never signed up or logged in here", o.who())
	case partial && o.ok() && o.concernsUserGroup() && !c.mayHaveUserGroup(o):
		return fmt.Sprintf("%s %s, which nobody created here", o.who(), o.deed())
	case partial && c.findsUnknownSuspension(o):
		return fmt.Sprintf("%s is suspended, and nobody here did that", quoted(o.userName()))
	case o.ok():
		return cmp.Or(c.missingNamed(o), c.missingShown(o))
	}
	return ""
}

// mayHaveUserGroup says whether the group of a command may be one of this history.
func (c *census) mayHaveUserGroup(o *operation) bool {
	return c.hasUserGroups && (o.text() == "" || c.signedUp(o.text()))
}

// findsNameTaken says that a refusal shows an account with the name in o. Rooms are refused with the same code.
func (o *operation) findsNameTaken() bool {
	return o.code() == codeElsewhere || (o.code() == codeNameTaken && o.op != opRoom && !o.finishesImport())
}

// refusedInSession says that the specification knows why o was refused, and that it was not for lack of a session.
func (o *operation) refusedInSession() bool { return inTable(o.code()) && o.code() != codeNoSession }

func (c *census) findsUnknownSuspension(o *operation) bool {
	findsSuspension := (o.op == opLogin || o.op == opAdmin) && o.code() == codeSuspended
	return findsSuspension && !(c.suspended[o.key] && c.signedUp(o.userName()))
}

// missingNamed looks at the account that a successful command names.
func (c *census) missingNamed(o *operation) string {
	administers := o.op == opAdmin && o.userName() != "" && o.adminKind() != AdminSet // that one names a setting
	isOutsidePartner := func(uid uint64) bool { return c.mayBeOutsider(uid) && c.ev.deviceUID[o.device] != uid }
	switch {
	case o.op == opBlock, o.op == opUnblock, administers:
		if !c.signedUp(o.userName()) && c.mayBeOutsider(o.ans.UID) {
			return fmt.Sprintf("%s %s, %s", o.who(), o.deed(), nobodyHere)
		}
	case o.op == opLogin:
		beforeSignup := o.ret < c.firstSignup[o.key] && c.ev.signupOf[o.ans.UID] == nil // an earlier owner of the name
		if (!c.signedUp(o.userName()) || beforeSignup) && c.mayBeOutsider(o.ans.UID) {
			return fmt.Sprintf("%s logs in as %s, %s", o.who(), quoted(o.userName()), nobodyHere)
		}
	case o.op == opSend && !c.signedUp(o.userName()) && slices.ContainsFunc(o.ans.Conv, isOutsidePartner):
		return fmt.Sprintf("%s writes to %s, %s", o.who(), quoted(o.userName()), nobodyHere)
	}
	return ""
}

// missingShown looks at the accounts that a successful read shows.
func (c *census) missingShown(o *operation) string {
	switch o.op {
	case opList:
		for _, name := range o.ans.Names {
			if !c.ev.whole && !c.signedUp(name) {
				return fmt.Sprintf("%s is shown %s, %s", o.who(), quoted(name), nobodyHere)
			}
		}
	case opHistory:
		for _, row := range o.ans.Rows {
			if c.unknownAuthor(row.From) {
				return fmt.Sprintf("%s is shown a message by account %d, %s", o.who(), row.From, nobodyHere)
			}
		}
	}
	return ""
}

func (c *census) missingInFeed(f *feed) string {
	if !c.opened[f.device] {
		return fmt.Sprintf("device %s has a feed, but it never signed up or logged in here", shortened(f.dev))
	}
	for e := range f.pushes() {
		isMessage := e.variant == pushMessage || e.Kind == PushRoomMessage
		if isMessage && c.unknownAuthor(e.From) {
			return fmt.Sprintf("%s is shown a message by account %d, %s", shortened(f.dev), e.From, nobodyHere)
		}
	}
	return ""
}
