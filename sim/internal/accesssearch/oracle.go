package accesssearch

import (
	"fmt"
	"slices"

	"parley/core/chat"
)

// action describes something that a user has done, and its intended effect. It omits the rights that accounts lose,
// because observeLosses reads those from the state.
type action struct {
	name    string   // the kind of action
	actor   *session // nil for an operator or the leader
	details any      // details for the trace

	// distrusted lists the sessions that may belong to an intruder. suspected lists further sessions that the chat
	// state can't distinguish from those.
	distrusted, suspected []*session
	departingUser         *user // loses all rights permanently
	isVoluntary           bool  // the user has given up the rights voluntarily, so other users' invites stay valid

	revoked []*secret          // the secrets that the action explicitly revokes or replaces
	isKept  func(*secret) bool // reports whether the user has chosen to keep a secret; may be nil
	// leavesWebhooks is set if the evidence of a compromise is too weak to stop webhooks, which can only post.
	leavesWebhooks bool
	suspendedUser  *user   // loses access temporarily
	resumedUser    *user   // regains access
	resumedSecret  *secret // a secret that is declared safe, along with everything that was created with it
}

// restriction records why a secret must not grant certain rights.
type restriction struct {
	rights rights
	user   *user // the restriction ends when this account regains the rights; nil if it must be lifted explicitly
	cause  string
}

// lostRights holds the rights that an account has lost in one action.
type lostRights struct {
	user *user
	own  rights
	// viaBots also includes the rights of bots, because an administrator can obtain the token of any bot.
	viaBots rights
}

func withBotRights(r rights) rights {
	if r&isAdmin != 0 {
		return r | allRights&^maySignIn
	}
	return r
}

// runAction runs an action, and then checks every secret. run returns nil if the action was impossible.
func (s *search) runAction(run func() *action) {
	a := run()
	if a == nil {
		a = &action{name: "a rejected command"}
	} else {
		s.trace = append(s.trace, fmt.Sprintf("%s, by %v: %+v", a.name, a.actor, a.details))
	}
	s.step++
	s.applyAsLeader(chat.Expire{}) // apply an entry, so that the state sees the current time
	if err := s.state.Check(); err != nil {
		panic(err)
	}
	notified := s.deliverNotices()
	losses := s.observeLosses(a)
	p := &secretProber{search: s, copy: s.state.Clone(), stamp: s.stamp}
	for _, x := range s.secrets {
		granted, works := p.try(x)
		if x.belongsToBot() {
			x.grantedRights = granted // a bot keeps its rooms while it is paused
		}
		x.updateRestrictions(a, losses)
		if works {
			s.checkAccessRevoked(x, granted)
		}
		s.checkKeepsWorking(x, a, losses, granted, works, notified)
		if x.works && !works && len(x.restrictions) > 0 {
			s.RejectedKinds = append(s.RejectedKinds, string(x.kind))
		}
		x.works = works
		if works {
			x.grantedRights = granted
		}
	}
}

func (s *search) observeLosses(a *action) (losses []lostRights) {
	for _, u := range s.users {
		now := s.rightsOf(s.state, u)
		l := lostRights{u, u.rights &^ now, withBotRights(u.rights) &^ withBotRights(now)}
		if u == a.departingUser {
			l = lostRights{u, allRights, allRights}
			u.isUnconfirmed = false
		} else if u == a.suspendedUser {
			l.own |= maySignIn
			l.viaBots |= maySignIn
		}
		if l.own != 0 {
			losses = append(losses, l)
		}
		u.rights = now
	}
	return losses
}

func hasSessionOf(list []*session, u *user) bool {
	return slices.ContainsFunc(list, func(c *session) bool { return c.user == u })
}

func overlap(a, b []*session) bool {
	return slices.ContainsFunc(a, func(c *session) bool { return slices.Contains(b, c) })
}

// updateRestrictions records what a secret must no longer do after an action, and what it may do again.
func (x *secret) updateRestrictions(a *action, losses []lostRights) {
	x.restrictions = slices.DeleteFunc(x.restrictions, func(b restriction) bool {
		if b.user == nil {
			return false
		}
		if x.belongsToBot() {
			return b.rights&^withBotRights(b.user.rights) == 0
		}
		return b.rights&^b.user.rights == 0
	})
	isKept := a.isKept != nil && a.isKept(x)
	isResumed := a.resumedSecret != nil && (x == a.resumedSecret || x.descendsFrom(a.resumedSecret))
	switch {
	case slices.Contains(a.revoked, x):
		x.restrictions = append(x.restrictions, restriction{allRights, nil, a.name})
		return
	case isKept && x.kind == scheduled && x.user.isBot: // only the bot's old token was compromised
		x.restrictions = nil
		return
	case isResumed, isKept && a.departingUser != nil:
		x.restrictions = nil
		x.isTrusted = true
		return
	case isKept, x.kind == webhook && a.leavesWebhooks:
		return
	case x.kind != device && overlap(x.holders, a.distrusted):
		x.restrictions = append(x.restrictions, restriction{allRights, nil, a.name})
	}
	for _, l := range losses {
		lost := l.own
		if x.belongsToBot() {
			lost = l.viaBots
		}
		isOthersInvite := x.kind == invite && x.user != l.user
		if lost&x.grantedRights != 0 && hasSessionOf(x.holders, l.user) && !(isOthersInvite && a.isVoluntary) {
			x.restrictions = append(x.restrictions, restriction{lost & x.grantedRights, l.user, a.name})
		}
	}
}

// checkAccessRevoked verifies that a secret which still works grants no right that has been revoked.
func (s *search) checkAccessRevoked(x *secret, granted rights) {
	for _, b := range x.restrictions {
		if b.rights&granted != 0 {
			s.addFinding(x, "works after "+b.cause)
			x.restrictions = nil
			return
		}
	}
	for _, c := range x.holders {
		has := withBotRights(c.user.rights)
		if x.kind == botToken && !x.isTrustedTransitively() && !c.user.isBot && granted&^has&^maySignIn != 0 {
			s.addFinding(x, "reads more than someone who has it")
			x.isTrusted = true
		}
	}
}

// isTrustedTransitively reports whether a user has chosen to keep this token, or the token that it was created with,
// knowing who has it.
func (x *secret) isTrustedTransitively() bool {
	return x.isTrusted || (x.parent != nil && x.parent.isTrustedTransitively())
}

// mayBeCompromised reports whether an action gives the chat state a reason to stop a secret from working.
func (x *secret) mayBeCompromised(a *action, losses []lostRights) bool {
	known := slices.Concat(x.holders, x.possibleHolders)
	for _, token := range x.takenOverBy {
		known = append(known, token.possibleHolders...)
	}
	distrusted := slices.Concat(a.distrusted, a.suspected)
	// A shared or short-lived code can't be attributed to one of its account's sessions.
	isAccountWide := (x.kind == invite && !x.isEmailed) || x.kind == resetLink || x.kind == singlePassword
	switch {
	case slices.Contains(a.revoked, x):
		return true
	case x.kind == webhook && a.leavesWebhooks:
		return false
	case overlap(known, distrusted), isAccountWide && hasSessionOf(distrusted, x.user):
		return true
	}
	return slices.ContainsFunc(losses, func(l lostRights) bool {
		couldHaveSeen := x.kind == invite && !x.isEmailed && !a.isVoluntary
		return couldHaveSeen || l.user == x.user || hasSessionOf(known, l.user)
	})
}

// checkKeepsWorking verifies that a secret stops working only if it may be compromised, that someone who can replace it
// is notified, and that it works again when its pause ends.
func (s *search) checkKeepsWorking(x *secret, a *action, losses []lostRights, granted rights, works bool, notified []chat.UID) {
	isSuspect := x.mayBeCompromised(a, losses)
	hasStopped := x.works && (!works || (x.kind == invite && x.grantedRights&^granted != 0))
	switch {
	case hasStopped && !isSuspect:
		s.addFinding(x, "stops although it is not at risk, after "+a.name)
	case hasStopped && !slices.Contains(a.revoked, x) && !s.isSomeoneNotified(x, a, losses, notified):
		s.addFinding(x, "stops and nobody is told, after "+a.name)
	case !x.works && !works && x.mustResume(a):
		s.addFinding(x, "stays stopped after "+a.name)
		x.isSuspectedAgain = true
	}
	if x.works && !works {
		x.stoppedAt = s.step
		x.stoppedByUser = a.suspendedUser
		x.isSuspectedAgain = slices.Contains(a.revoked, x)
	} else if isSuspect {
		x.isSuspectedAgain = true
	}
}

// mustResume reports whether an action ends the only reason why a secret has stopped.
func (x *secret) mustResume(a *action) bool {
	canBePaused := x.belongsToBot() || x.kind == webhook || x.kind == scheduled || x.kind == passkey
	switch token := a.resumedSecret; {
	case !canBePaused || x.isSuspectedAgain:
		return false
	case token != nil:
		return x == token || (x.descendsFrom(token) && x.stoppedAt == token.stoppedAt && len(x.possibleHolders) == 0)
	}
	return a.resumedUser != nil && x.stoppedByUser == a.resumedUser && a.resumedUser.rights&maySignIn != 0
}

// isSomeoneNotified reports whether a user who can replace a stopped secret has received a notice, or has stopped the
// secret.
func (s *search) isSomeoneNotified(x *secret, a *action, losses []lostRights, notified []chat.UID) bool {
	owner := s.neutralAdmin.user.uid
	switch x.kind {
	case webhook: // a notice from the webhook itself appears in its room
		return slices.Contains(notified, owner) || slices.Contains(notified, chat.UID(x.id))
	case botToken:
		return slices.Contains(notified, owner) || a.departingUser != nil || a.suspendedUser == x.user
	case invite:
		inviter := x.user
		if inviter == nil || inviter.isBot || (a.actor != nil && a.actor.user == inviter) {
			return true
		}
		return slices.Contains(notified, inviter.uid) || inviter.rights&(isAdmin|maySignIn) != isAdmin|maySignIn
	}
	return true
}

func (s *search) addFinding(x *secret, what string) {
	s.Findings = append(s.Findings, Finding{
		Class: fmt.Sprint(x.kind, " ", what), Trace: append(slices.Clone(s.trace), fmt.Sprint(x, " ", what)),
	})
}
