package linearizability

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The specification of signing in without a password. It knows no proofs: a sign-in is an OpLogin, and a refusal of its
// proof is believed.

// More kinds of OpAdmin.
const (
	AdminLink   = "link"   // any account links itself to the company's provider
	AdminUnlink = "unlink" // closes the devices of the account Name, if that is linked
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

// nameSignIns fills in the name of a login from the uid in its answer. A terminal that waits for an
// approval may give no name.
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

// missingSignIns names something that no client records, and that may explain an answer. That is the account of a
// sign-in that has no name and did not succeed, or the end of a device by the provider or a time limit.
func (ev *evidence) missingSignIns() string {
	opened := make([]*operation, len(ev.devices))
	lastUsed := make([]uint64, len(ev.devices))
	var causes, closings []*operation
	for _, o := range ev.ops {
		switch _, limits := o.sessionLimit(); {
		case o.op == opLogin && o.userName() == "" && !o.outside() && o.code() != codeNoSuchUser:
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
		// a device that has ended never works again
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

// mayEndDevice says whether a link, an unlinking or a time limit may have ended a device between its
// login and a refusal.
func (ev *evidence) mayEndDevice(cause, login, refusal *operation) bool {
	switch {
	case before(refusal, cause):
		return false
	case cause.isKind(AdminLink):
		linked := ev.deviceUID[cause.device]
		own := ev.deviceUID[login.device]
		return linked == own || linked == 0 || own == 0
	case cause.isKind(AdminUnlink): // the page may have linked the account, and records nothing
		return cause.key == login.key && !before(cause, login)
	}
	seconds, _ := cause.sessionLimit()
	return ev.mayHavePassed(seconds, instant{login.call, login.pos()}, instant{refusal.ret, refusal.pos()})
}

// sessionLimit says whether o turns on a time limit for sessions. seconds is 0 if the judge cannot read the value.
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
