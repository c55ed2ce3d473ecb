package linearizability

import (
	"cmp"
	"fmt"
	"slices"
)

// missing looks for signs that the history is only partial: state that predates it, or actions by a client that was not
// recorded. It returns a description of the first sign, or "". No verdict is possible for a partial history.
//
// If the recorder knew every participant, and an unexplained account is not older than the first command, the server
// must have invented the account. That is a violation rather than a gap, so missing ignores it.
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
	return cmp.Or(ev.missingRooms(c.createdNames), ev.missingSignIns())
}

const noSignupSuffix = "whom nobody signed up here"

// accountInventory lists the accounts and devices that a history's own commands account for.
type accountInventory struct {
	ev *evidence

	// opened is true for each device that tried to sign up or sign in, or that needs no session.
	opened []bool
	// seenFromStart is true for each device whose first command is in the history.
	seenFromStart []bool

	createdNames map[string]bool  // case-folded names that may have been registered
	firstSignup  map[int32]uint64 // time of the first sign-up call, by name key
	// suspended holds the keys of the account names for which a suspension or offboarding was attempted.
	suspended map[int32]bool
	// hasUnknownSignup is true if a sign-up got no response, so that any uid may belong to its account.
	hasUnknownSignup bool
	firstPos         uint64 // log position of the first command that changed state

	hasUserGroups bool // a user group may have been created
}

func newCensus(ev *evidence) *accountInventory {
	c := &accountInventory{
		ev: ev, opened: make([]bool, len(ev.devices)), seenFromStart: make([]bool, len(ev.devices)),
		createdNames: map[string]bool{}, firstSignup: map[int32]uint64{}, suspended: map[int32]bool{}, firstPos: forever,
	}
	for o := range each(ev.ops, ev.denied) {
		c.add(o)
	}
	for _, device := range ev.tokenDevices {
		c.opened[device] = true
		c.seenFromStart[device] = true
	}
	return c
}

func (c *accountInventory) add(o *operation) {
	if o.isKind(AdminSuspend, AdminOffboard) {
		c.suspended[o.key] = true
	}
	if o.op == opSignup || o.op == opLogin || o.byOperator() || o.byServers() {
		c.opened[o.device] = true
	}
	if o.Dseq == 1 || o.byOperator() || o.byServers() {
		c.seenFromStart[o.device] = true
	}
	if o.makesAccount() && o.code() == "" {
		if t, known := c.firstSignup[o.key]; !known || o.call < t {
			c.firstSignup[o.key] = o.call
		}
		c.createdNames[fold(o.userName())] = true
		c.hasUnknownSignup = c.hasUnknownSignup || o.unknown()
	}
	if o.namesUserGroup() && o.code() == "" {
		c.createdNames[fold(o.userName())] = true
		c.hasUserGroups = c.hasUserGroups || o.isKind(AdminCreateUserGroup)
	}
	if o.pos() != 0 && !o.changesNothing() {
		c.firstPos = min(c.firstPos, o.pos())
	}
}

func (c *accountInventory) isRegisteredName(name string) bool { return c.createdNames[fold(name)] }

// mayBeUnrecorded reports whether an account may exist even though the history has no sign-up for it. If every
// participant was recorded, the account must be older than the first command. The uid shows this, because it is the log
// position of the sign-up.
func (c *accountInventory) mayBeUnrecorded(uid uint64) bool {
	isOlder := c.ev.meta.Positions == PositionsEvery && 0 < uid && uid < c.firstPos
	return !c.ev.whole || isOlder
}

// isUnrecordedAuthor reports whether a message's author has no sign-up in the history but may still exist.
func (c *accountInventory) isUnrecordedAuthor(uid uint64) bool {
	return !c.hasUnknownSignup && uid != 0 && c.ev.signupOf[uid] == nil && c.mayBeUnrecorded(uid)
}

// missingInCall describes how one operation shows that the history is incomplete, or returns "" if it doesn't. A
// rejection contains no uid, so it is never such a sign in a history that is declared whole.
func (c *accountInventory) missingInCall(o *operation) string {
	partial := !c.ev.whole
	switch {
	case o.isKind(AdminOther) && o.outside():
	case partial && o.findsNameTaken() && !c.isRegisteredName(o.userName()):
		return fmt.Sprintf("the name %s was taken by somebody %s", quoted(o.userName()), noSignupSuffix)
	case o.ok() && !c.opened[o.device], partial && o.refusedInSession() && !c.seenFromStart[o.device]:
		return fmt.Sprintf("device %s acts, but it never signed up or logged in here", o.who())
	case partial && o.ok() && o.concernsUserGroup() && !c.mayHaveUserGroup(o):
		return fmt.Sprintf("%s %s, which nobody created here", o.who(), o.deed())
	case partial && c.findsUnknownSuspension(o):
		return fmt.Sprintf("%s is suspended, and nobody here did that", quoted(o.userName()))
	case o.ok():
		return cmp.Or(c.missingNamedAccount(o), c.missingShownAccount(o))
	}
	return ""
}

// mayHaveUserGroup reports whether the user group that o refers to may have been created in this history.
func (c *accountInventory) mayHaveUserGroup(o *operation) bool {
	return c.hasUserGroups && (o.text() == "" || c.isRegisteredName(o.text()))
}

// findsNameTaken reports whether o's rejection shows that an account has the name in o. It excludes room commands,
// which use the same error code for room names.
func (o *operation) findsNameTaken() bool {
	return o.code() == codeElsewhere || (o.code() == codeNameTaken && o.op != opRoom && !o.finishesImport())
}

// refusedInSession reports whether o was rejected for a reason that the model covers, other than a missing session.
func (o *operation) refusedInSession() bool { return inTable(o.code()) && o.code() != codeNoSession }

func (c *accountInventory) findsUnknownSuspension(o *operation) bool {
	findsSuspension := (o.op == opLogin || o.op == opAdmin) && o.code() == codeSuspended
	return findsSuspension && !(c.suspended[o.key] && c.isRegisteredName(o.userName()))
}

// missingNamedAccount describes an account that a successful command names although the history has no sign-up for it,
// or returns "".
func (c *accountInventory) missingNamedAccount(o *operation) string {
	administers := o.op == opAdmin && o.userName() != "" && o.adminKind() != AdminSet // AdminSet names a setting
	isOutsidePartner := func(uid uint64) bool { return c.mayBeUnrecorded(uid) && c.ev.deviceUID[o.device] != uid }
	switch {
	case o.op == opBlock, o.op == opUnblock, administers:
		if !c.isRegisteredName(o.userName()) && c.mayBeUnrecorded(o.ans.UID) {
			return fmt.Sprintf("%s %s, %s", o.who(), o.deed(), noSignupSuffix)
		}
	case o.op == opLogin:
		beforeSignup := o.ret < c.firstSignup[o.key] && c.ev.signupOf[o.ans.UID] == nil // an earlier owner of the name
		if (!c.isRegisteredName(o.userName()) || beforeSignup) && c.mayBeUnrecorded(o.ans.UID) {
			return fmt.Sprintf("%s logs in as %s, %s", o.who(), quoted(o.userName()), noSignupSuffix)
		}
	case o.op == opSend && !c.isRegisteredName(o.userName()) && slices.ContainsFunc(o.ans.Conv, isOutsidePartner):
		return fmt.Sprintf("%s writes to %s, %s", o.who(), quoted(o.userName()), noSignupSuffix)
	}
	return ""
}

// missingShownAccount describes an account that a successful read returns although the history has no sign-up for it,
// or returns "".
func (c *accountInventory) missingShownAccount(o *operation) string {
	switch o.op {
	case opList:
		for _, name := range o.ans.Names {
			if !c.ev.whole && !c.isRegisteredName(name) {
				return fmt.Sprintf("%s is shown %s, %s", o.who(), quoted(name), noSignupSuffix)
			}
		}
	case opHistory:
		for _, row := range o.ans.Rows {
			if c.isUnrecordedAuthor(row.From) {
				return fmt.Sprintf("%s is shown a message by account %d, %s", o.who(), row.From, noSignupSuffix)
			}
		}
	}
	return ""
}

func (c *accountInventory) missingInFeed(f *feed) string {
	if !c.opened[f.device] {
		return fmt.Sprintf("device %s has a feed, but it never signed up or logged in here", shortened(f.dev))
	}
	for e := range f.pushes() {
		isMessage := e.variant == pushMessage || e.Kind == PushRoomMessage
		if isMessage && c.isUnrecordedAuthor(e.From) {
			return fmt.Sprintf("%s is shown a message by account %d, %s", shortened(f.dev), e.From, noSignupSuffix)
		}
	}
	return ""
}
