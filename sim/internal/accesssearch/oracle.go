package accesssearch

import (
	"fmt"
	"slices"

	"parley/core/chat"
)

// action is something that a person has done, with what they meant by it. The rights that accounts lose are not part of
// it, because the oracle observes them.
type action struct {
	name string   // the kind of action
	by   *session // nil for an operator or the leader
	what any      // details for the trace

	// distrusted lists the sessions that may belong to an intruder. suspected lists further sessions that the state
	// can't tell apart from those.
	distrusted, suspected []*session
	leaver                *user // loses all rights permanently
	isVoluntary           bool  // the account has given its rights up itself, so other people's invites stay

	ended []*secret          // revoked or replaced by name
	keeps func(*secret) bool // what the person has chosen to keep; may be nil
	// sparesWebhooks is set if the signal is too weak to stop what can only post.
	sparesWebhooks bool
	pauses         *user   // loses access temporarily
	restores       *user   // regains access
	resumes        *secret // declared safe, with everything that was created with it
}

// ban is a reason why a secret must not give certain rights.
type ban struct {
	rights rights
	user   *user // the ban ends when this account regains the rights; nil if only a choice ends it
	cause  string
}

// loss is what an account has lost in one action.
type loss struct {
	user *user
	own  rights
	// viaBots also has the rights of bots, because an administrator can obtain the token of any bot.
	viaBots rights
}

func withBots(r rights) rights {
	if r&isAdmin != 0 {
		return r | allRights&^mayEnter
	}
	return r
}

// play runs an action, which returns nil if it was impossible, and checks every secret.
func (s *search) play(run func() *action) {
	a := run()
	if a == nil {
		a = &action{name: "a rejected command"}
	} else {
		s.trace = append(s.trace, fmt.Sprintf("%s, by %v: %+v", a.name, a.by, a.what))
	}
	s.step++
	s.internal(chat.Expire{}) // any entry lets the state notice the time
	if err := s.state.Check(); err != nil {
		panic(err)
	}
	told := s.deliverNotices()
	losses := s.observeLosses(a)
	p := &prober{search: s, copy: s.state.Clone(), stamp: s.at}
	for _, x := range s.secrets {
		power, works := p.try(x)
		if x.belongsToBot() {
			x.power = power // a bot keeps its rooms while it is paused
		}
		x.updateBans(a, losses)
		if works {
			s.checkNobodyGetsIn(x, power)
		}
		s.checkKeepsWorking(x, a, losses, power, works, told)
		if x.works && !works && len(x.bans) > 0 {
			s.Refused = append(s.Refused, string(x.kind))
		}
		x.works = works
		if works {
			x.power = power
		}
	}
}

func (s *search) observeLosses(a *action) (losses []loss) {
	for _, u := range s.users {
		now := s.rightsOf(s.state, u)
		l := loss{u, u.rights &^ now, withBots(u.rights) &^ withBots(now)}
		if u == a.leaver {
			l = loss{u, allRights, allRights}
			u.isInDoubt = false
		} else if u == a.pauses {
			l.own |= mayEnter
			l.viaBots |= mayEnter
		}
		if l.own != 0 {
			losses = append(losses, l)
		}
		u.rights = now
	}
	return losses
}

func includes(list []*session, u *user) bool {
	return slices.ContainsFunc(list, func(c *session) bool { return c.user == u })
}

func overlap(a, b []*session) bool {
	return slices.ContainsFunc(a, func(c *session) bool { return slices.Contains(b, c) })
}

// updateBans records what a secret must no longer do after an action, and what it may do again.
func (x *secret) updateBans(a *action, losses []loss) {
	x.bans = slices.DeleteFunc(x.bans, func(b ban) bool {
		if b.user == nil {
			return false
		}
		if x.belongsToBot() {
			return b.rights&^withBots(b.user.rights) == 0
		}
		return b.rights&^b.user.rights == 0
	})
	isKept := a.keeps != nil && a.keeps(x)
	isResumed := a.resumes != nil && (x == a.resumes || x.descendsFrom(a.resumes))
	switch {
	case slices.Contains(a.ended, x):
		x.bans = append(x.bans, ban{allRights, nil, a.name})
		return
	case isKept && x.kind == scheduled && x.user.isBot: // only the bot's old token was at fault
		x.bans = nil
		return
	case isResumed, isKept && a.leaver != nil:
		x.bans = nil
		x.isTrusted = true
		return
	case isKept, x.kind == webhook && a.sparesWebhooks:
		return
	case x.kind != device && overlap(x.holders, a.distrusted):
		x.bans = append(x.bans, ban{allRights, nil, a.name})
	}
	for _, l := range losses {
		lost := l.own
		if x.belongsToBot() {
			lost = l.viaBots
		}
		isOthersInvite := x.kind == invite && x.user != l.user
		if lost&x.power != 0 && includes(x.holders, l.user) && !(isOthersInvite && a.isVoluntary) {
			x.bans = append(x.bans, ban{lost & x.power, l.user, a.name})
		}
	}
}

// checkNobodyGetsIn is the first direction of the rule, for a secret that works.
func (s *search) checkNobodyGetsIn(x *secret, power rights) {
	for _, b := range x.bans {
		if b.rights&power != 0 {
			s.report(x, "works after "+b.cause)
			x.bans = nil
			return
		}
	}
	for _, c := range x.holders {
		has := withBots(c.user.rights)
		if x.kind == botToken && !x.isVouchedFor() && !c.user.isBot && power&^has&^mayEnter != 0 {
			s.report(x, "reads more than someone who has it")
			x.isTrusted = true
		}
	}
}

// isVouchedFor reports whether someone has accepted everyone who has a token, or the token that it was created with.
func (x *secret) isVouchedFor() bool {
	return x.isTrusted || (x.parent != nil && x.parent.isVouchedFor())
}

// isSuspect reports whether an action gives the state a reason to stop a secret.
func (x *secret) isSuspect(a *action, losses []loss) bool {
	known := slices.Concat(x.holders, x.mayKnow)
	for _, token := range x.takenBy {
		known = append(known, token.mayKnow...)
	}
	distrusted := slices.Concat(a.distrusted, a.suspected)
	// A code that is passed around or short-lived can't be tied to one of its account's sessions.
	isAccountWide := (x.kind == invite && !x.isEmailed) || x.kind == resetLink || x.kind == singlePassword
	switch {
	case slices.Contains(a.ended, x):
		return true
	case x.kind == webhook && a.sparesWebhooks:
		return false
	case overlap(known, distrusted), isAccountWide && includes(distrusted, x.user):
		return true
	}
	return slices.ContainsFunc(losses, func(l loss) bool {
		couldHaveSeen := x.kind == invite && !x.isEmailed && !a.isVoluntary
		return couldHaveSeen || l.user == x.user || includes(known, l.user)
	})
}

// checkKeepsWorking is the second direction of the rule: only what is suspect stops, someone who can act is told, and
// the end of a pause undoes it.
func (s *search) checkKeepsWorking(x *secret, a *action, losses []loss, power rights, works bool, told []chat.UID) {
	isSuspect := x.isSuspect(a, losses)
	hasStopped := x.works && (!works || (x.kind == invite && x.power&^power != 0))
	switch {
	case hasStopped && !isSuspect:
		s.report(x, "stops although it is not at risk, after "+a.name)
	case hasStopped && !slices.Contains(a.ended, x) && !s.isSomeoneTold(x, a, losses, told):
		s.report(x, "stops and nobody is told, after "+a.name)
	case !x.works && !works && x.mustResume(a):
		s.report(x, "stays stopped after "+a.name)
		x.isTainted = true
	}
	if x.works && !works {
		x.stoppedAt = s.step
		x.stoppedFor = a.pauses
		x.isTainted = slices.Contains(a.ended, x)
	} else if isSuspect {
		x.isTainted = true
	}
}

// mustResume reports whether an action ends the only reason why a secret has stopped.
func (x *secret) mustResume(a *action) bool {
	canBePaused := x.belongsToBot() || x.kind == webhook || x.kind == scheduled || x.kind == passkey
	switch token := a.resumes; {
	case !canBePaused || x.isTainted:
		return false
	case token != nil:
		return x == token || (x.descendsFrom(token) && x.stoppedAt == token.stoppedAt && len(x.mayKnow) == 0)
	}
	return a.restores != nil && x.stoppedFor == a.restores && a.restores.rights&mayEnter != 0
}

// isSomeoneTold reports whether a person who can replace a stopped secret has a notice, or has stopped it.
func (s *search) isSomeoneTold(x *secret, a *action, losses []loss, told []chat.UID) bool {
	owner := s.bystander.user.uid
	switch x.kind {
	case webhook: // a notice from the webhook itself appears in its room
		return slices.Contains(told, owner) || slices.Contains(told, chat.UID(x.id))
	case botToken:
		return slices.Contains(told, owner) || a.leaver != nil || a.pauses == x.user
	case invite:
		inviter := x.user
		if inviter == nil || inviter.isBot || (a.by != nil && a.by.user == inviter) {
			return true
		}
		return slices.Contains(told, inviter.uid) || inviter.rights&(isAdmin|mayEnter) != isAdmin|mayEnter
	}
	return true
}

func (s *search) report(x *secret, what string) {
	s.Findings = append(s.Findings, Finding{
		Class: fmt.Sprint(x.kind, " ", what), Trace: append(slices.Clone(s.trace), fmt.Sprint(x, " ", what)),
	})
}
