package linearizability

import (
	"fmt"
	"strings"
)

// The specification of signing in without a password. It knows no proofs: a sign-in is an OpLogin, and a refusal of its proof is believed.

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

// nameSignIns gives a login without a name that of the account which has answered it. A terminal that is approved needs none.
func (r *record) nameSignIns() {
	for _, o := range r.ops {
		if o.op != opLogin || o.userName() != "" || !o.ok() {
			continue
		}
		for _, made := range r.ops {
			if made.makesAccount() && made.ok() && made.ans.UID == o.ans.UID {
				o.user, o.key = made.user, made.key
			}
		}
	}
}

// missingSignIns is missing for what no client records: whose a sign-in was that has no name and did not succeed, and that the provider or
// a time limit has ended a device.
func (ev *evidence) missingSignIns() string {
	mayEnd := uint64(forever) // from this time on
	for _, o := range ev.ops {
		switch {
		case o.op == opLogin && o.userName() == "" && !o.outside() && o.code() != codeNoSuchUser:
			return fmt.Sprintf("%s signs in, and nothing here says to which account", o.who())
		case o.code() == "" && (o.isKind(AdminLink, AdminUnlink) || o.isKind(AdminSet) && strings.HasPrefix(o.userName(), "session-")):
			mayEnd = min(mayEnd, o.call)
		}
	}
	for _, o := range ev.ops {
		if o.code() == codeNoSession && o.ret > mayEnd {
			return fmt.Sprintf("device %s has ended, perhaps by the company's provider or a time limit", o.who())
		}
	}
	return ""
}
