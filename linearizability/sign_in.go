package linearizability

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// This file models signing in without a password. The model does not check credentials: every sign-in is an OpLogin,
// and a rejection of its credentials is trusted.

// Kinds of OpAdmin for SSO.
const (
	AdminLink   = "link"   // links the caller's account to the identity provider
	AdminUnlink = "unlink" // unlinks the account Name and closes its devices, if it was linked
)

func (sp *spec) link(s *state, st *step) outcome {
	acct := s.devices[st.dev].account
	if sp.isBot(acct) {
		return outcome{code: codeIsBot}
	}
	a := s.accounts[acct]
	a.linked = true
	s.setAccount(acct, a)
	return outcome{}
}

// nameSignIns fills in the missing names of sign-ins from the uids in their responses. A terminal client that waits for
// approval may not send a name.
func (r *record) nameSignIns() {
	for _, o := range r.ops {
		if o.op != opLogin || o.userName() != "" || !o.ok() {
			continue
		}
		for _, made := range r.ops {
			if made.makesAccount() && made.ok() && made.ans.UID == o.ans.UID {
				o.user = made.user
				o.key = made.key
			}
		}
	}
}

// missingSignIns looks for a response that may be explained by something that clients don't record, and describes it
// (see missing). There are two cases: a sign-in without a name whose account is unknown, and a device that the identity
// provider or a session time limit may have signed out.
func (ev *evidence) missingSignIns() string {
	opened := make([]*operation, len(ev.devices))
	lastUsed := make([]uint64, len(ev.devices))
	var causes, closings []*operation
	for _, o := range ev.ops {
		switch _, limits := o.sessionLimit(); {
		case o.op == opLogin && o.userName() == "" && !o.outside():
			return fmt.Sprintf("%s signs in, and nothing here says to which account", o.who())
		case o.code() != "":
		case (o.op == opSignup || o.op == opLogin) && opened[o.device] == nil:
			opened[o.device] = o
		case limits, o.isKind(AdminLink, AdminUnlink):
			causes = append(causes, o)
		case o.ok() && (o.op == opLogout || o.op == opDelete || o.isKind(AdminSuspend, AdminReset, AdminDelete)):
			closings = append(closings, o)
		}
		if o.ok() {
			lastUsed[o.device] = max(lastUsed[o.device], o.call)
		}
	}
	for _, o := range ev.ops {
		login := opened[o.device]
		// Skip devices that worked again later, because a closed device never does.
		if o.code() != codeNoSession || login == nil || lastUsed[o.device] > o.ret {
			continue
		}
		mayEnd := func(cause *operation) bool { return ev.mayEndDevice(cause, login, o) }
		hasClosed := func(c *operation) bool {
			closesDevice := (c.op != opAdmin && c.device == o.device) || (c.op == opAdmin && c.key == login.key)
			return before(login, c) && before(c, o) && closesDevice
		}
		if slices.ContainsFunc(causes, mayEnd) && !slices.ContainsFunc(closings, hasClosed) {
			return fmt.Sprintf("device %s has ended, perhaps by the company's provider or a time limit", o.who())
		}
	}
	return ""
}

// mayEndDevice reports whether cause, which is a link, an unlink or a session time limit, may have signed out a device
// between its sign-in and a rejection.
func (ev *evidence) mayEndDevice(cause, login, refusal *operation) bool {
	switch {
	case before(refusal, cause):
		return false
	case cause.isKind(AdminLink):
		linked := ev.deviceUID[cause.device]
		own := ev.deviceUID[login.device]
		return linked == own || linked == 0 || own == 0
	case cause.isKind(AdminUnlink): // the account may have been linked in the web app, which records nothing
		return cause.key == login.key && !before(cause, login)
	}
	seconds, _ := cause.sessionLimit()
	return ev.mayHavePassed(seconds, instant{login.call, login.pos()}, instant{refusal.ret, refusal.pos()})
}

// sessionLimit reports whether o enables a session time limit, and returns the limit. seconds is 0 if the value can't
// be parsed.
func (o *operation) sessionLimit() (seconds uint64, limits bool) {
	name, value, _ := o.setting()
	if (name != "session-max" && name != "session-idle") || value == "off" {
		return 0, false
	}
	if days, inDays := strings.CutSuffix(value, "d"); inDays {
		n, _ := strconv.ParseUint(days, 10, 16)
		return n * 24 * 3600, true
	}
	d, _ := time.ParseDuration(value)
	return uint64(max(d, 0) / time.Second), true
}
