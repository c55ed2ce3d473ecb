package chat

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"parley/core/chat/internal/chars"
	"parley/core/row"
)

var acme = Provider{Issuer: "https://id.example", ClientID: "parley", Domains: []string{"Example.org"},
	Groups: []string{"chat"}, Epoch: 1}

// withProvider has the administrator root, who has a password.
func withProvider(t *testing.T) *world {
	w := atNewest(t, multi)
	w.signup("root")
	w.operated(SetRole{Name: "root", Admin: true}, OK)
	w.operated(SetProvider{acme}, OK)
	return w
}

func employee(name string) Claims {
	return Claims{Subject: "id-" + name, Address: name + "@example.org", Domain: "example.org", RefreshToken: "token"}
}

func (w *world) vouched(c Claims, code InviteHash) Evidence {
	return Evidence{Invite: code, Proof: &Proof{Way: ByProvider, Version: w.s.sso.provider.Version, Claims: c}}
}

// shows gives a command with evidence that has been through its bytes, and loads the state again.
func (w *world) shows(from string, cmd Command, ev Evidence, want Code) Result {
	w.t.Helper()
	decoded, err := DecodeEvidence(AppendEvidence(nil, ev))
	if err != nil || !reflect.DeepEqual(decoded, ev) {
		w.t.Fatalf("%+v is decoded as %+v, %v", ev, decoded, err)
	}
	r := w.try(dev(from), cmd, decoded)
	if r.Code != want {
		w.t.Fatalf("%s: %T: got code %q, want %q", from, cmd, r.Code, want)
	}
	w.s = w.reload()
	return r
}

func (w *world) signIn(from string, c Claims, want Code) Result {
	w.t.Helper()
	return w.shows(from, SignIn{}, w.vouched(c, InviteHash{}), want)
}

func (w *world) provePassword(from string) {
	w.t.Helper()
	_, version, _ := w.s.CredentialOf(dev(from))
	w.shows(from, Prove{}, Evidence{Version: version}, OK)
}

func (w *world) linkOwn(name string) {
	w.t.Helper()
	w.provePassword(name)
	w.shows(name, LinkProvider{}, w.vouched(employee(name), InviteHash{}), OK)
}

func (w *world) imported(name, address string) UID {
	uid := w.operated(ImportAccount{Source: name, Name: name, Role: AsMember}, OK).UID
	w.operated(SetClaimAddress{uid, address}, OK)
	return uid
}

func (w *world) refreshOf(name string) Refreshed {
	l, _ := w.s.sso.linkOf(w.s.recipient(name))
	version := max(l.version, w.s.sso.newestToken(w.s.recipient(name)).version)
	return Refreshed{Account: l.account, TokenVersion: version, Version: w.s.sso.provider.Version}
}

// The provider's word finds, claims or makes an account, or is refused. A trial gives the same verdict.
func TestAdmissionByProvider(t *testing.T) {
	none := InviteHash{}
	invite := InviteHash{1}
	personal := InviteHash{2}
	outsider := Claims{Subject: "x", Username: "Xavier", Domain: "example.org.evil"}
	for name, c := range map[string]struct {
		claims Claims
		code   InviteHash
		want   Code
		label  string
	}{
		"domain": {employee("ada"), none, OK, "ada"},
		"group": {Claims{Subject: "x", Groups: []string{"chat"}, Username: "_Zoë O'Hara"},
			none, OK, "ZoOHara"},
		"no usable name": {Claims{Subject: "x", Groups: []string{"chat"}, Username: "李",
			DisplayName: "a\nb"}, none, OK, "user"},
		"reserved name":      {employee("system"), none, OK, "system2"},
		"name of an account": {employee("root"), none, OK, "root2"},
		"other domain":       {outsider, none, NotAdmitted, ""},
		"unverified": {Claims{Subject: "x", Username: "ivy@example.org"}, none,
			NotAdmitted, "unverified"},
		"too many groups": {Claims{Subject: "x", GroupsOmitted: true}, none,
			NotAdmitted, "groups-omitted"},
		"no subject":       {Claims{Domain: "example.org"}, none, BadProof, ""},
		"invite":           {outsider, invite, OK, "Xavier"},
		"wrong invite":     {employee("ada"), InviteHash{9}, NoSuchInvite, ""},
		"personal invite":  {employee("someone"), personal, OK, "ivy"},
		"imported address": {employee("IVY"), none, OK, "ivy"},
		"imported, but unverified": {Claims{Subject: "x", Groups: []string{"chat"}, Username: "ivy@example.org"},
			none, OK, "ivy2"},
		"imported, but not admitted": {Claims{Subject: "x", Address: "ivy@example.org", Domain: "gmail.com"},
			none, NotAdmitted, ""},
		"address of two accounts":      {employee("twins"), none, OK, "twins"},
		"address of a claimed account": {employee("held"), none, OK, "held2"},
		"address of a suspended one":   {employee("sue"), none, Suspended, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := withProvider(t)
			w.imported("ivy", "Ivy@Example.org")
			w.imported("tim", "twins@example.org")
			w.imported("tom", "twins@example.org")
			w.imported("sue", "sue@example.org")
			held := w.imported("held", "held@example.org")
			for _, cmd := range []Command{SetPassword{Name: "held", Hash: "hash"},
				SetClaimAddress{held, "held@example.org"}, Suspend{"sue"},
				CreateInvite{Hash: invite, Uses: 1, LifeNs: dayNs}, CreateReset{"ivy", personal, dayNs}} {
				w.operated(cmd, OK)
			}
			before := w.s.Hash()
			verdict := w.s.sso.PreviewSignIn(c.claims)
			r := w.shows("new", SignIn{}, w.vouched(c.claims, c.code), c.want)
			equal(t, "label", r.Label, c.label)
			equal(t, "changed", w.s.Hash() != before, c.want == OK)
			if c.code == none {
				equal(t, "verdict", fmt.Sprint(verdict.Code, verdict.New), fmt.Sprint(r.Code, r.Sent))
			} else {
				w.shows("other", SignIn{}, w.vouched(employee("eve"), c.code), NoSuchInvite)
			}
			if c.want == OK {
				equal(t, "the next sign-in", w.signIn("phone", c.claims, OK).UID, r.UID)
				equal(t, "unclaimed", w.s.isUnclaimed(w.s.byUID(r.UID)), false)
			}
		})
	}
}

// Linking needs a fresh proof and an identity that is free and admitted. It removes the password, and nothing brings
// one back but Unlink.
func TestLinkingAnAccount(t *testing.T) {
	w := withProvider(t)
	w.signup("ada")
	w.signIn("bob", employee("bob"), OK)
	link := func(c Claims, want Code) {
		t.Helper()
		w.shows("ada", LinkProvider{}, w.vouched(c, InviteHash{}), want)
	}
	link(employee("ada"), ProofNeeded)
	w.provePassword("ada")
	link(employee("bob"), OtherIdentity)
	link(Claims{Subject: "private", Domain: "gmail.com"}, NotAdmitted)
	w.at.Time += recentAuthNs
	link(employee("ada"), ProofNeeded)
	checkedBefore := w.evidence(dev("thief"), Login{Name: "ada"})
	w.linkOwn("ada")
	link(employee("cy"), OtherIdentity)
	w.shows("thief", Login{Name: "ada"}, checkedBefore, Retry)
	w.shows("ada", Passwd{}, Evidence{Hash: "new", Proof: &Proof{Way: ByFreshProof}}, CompanySignIn)
	w.refused(dev("root"), ResetPassword{Name: "ada"}, CompanySignIn)
	w.operated(CreateReset{"ada", InviteHash{1}, dayNs}, CompanySignIn)
	w.refused(dev("root"), Unlink{"ada"}, ProofNeeded)
	w.provePassword("root")
	w.must(dev("root"), Unlink{"ada"})
	equal(t, "closed", w.closed(), "ada")
	w.operated(CreateReset{"ada", InviteHash{1}, dayNs}, OK)
}

// What was checked for another configuration counts for nothing, and neither does a subject of another issuer.
func TestChangeOfProvider(t *testing.T) {
	w := withProvider(t)
	other := acme
	w.operated(Set{requireProviderName, "required"}, LinkNeeded)
	w.linkOwn("root")
	w.operated(Set{requireProviderName, "required"}, OK)
	outdated := w.vouched(employee("root"), InviteHash{})
	w.operated(SetProvider{acme}, OK)
	w.shows("same", SignIn{}, outdated, OK)
	other.Issuer += "/"
	w.operated(SetProvider{other}, OK)
	w.shows("late", SignIn{}, outdated, ProofSpent)
	equal(t, "account", w.signIn("namesake", employee("root"), OK).Label, "root2")
	equal(t, "required", w.s.Settings().RequireProvider, true)
	equal(t, "locked out", fmt.Sprint(w.s.auth.UsersDependentOnSSO()), "[root root2]")
	w.operated(SetProvider{}, OK)
	equal(t, "required without SSO", w.s.Settings().RequireProvider, false)
	w.signIn("off", employee("root"), NoProvider)
	w.operated(SetProvider{acme}, OK)
	equal(t, "account", w.signIn("back", employee("root"), OK).Label, "root")
}

// The provider's refusal ends all that would let a person back in, and tells administrators. It spares somebody who has
// signed in since.
func TestRemovalAtTheProvider(t *testing.T) {
	for _, answer := range []Refreshed{
		{Revoked: true}, {Claims: Claims{Subject: "id-lea"}}, {Claims: employee("other")},
	} {
		w := withProvider(t)
		refusal := func() Refreshed {
			c := w.refreshOf("lea")
			c.Revoked = answer.Revoked
			c.Claims = answer.Claims
			return c
		}
		w.signIn("lea", employee("lea"), OK)
		late := refusal()
		w.signIn("phone", employee("lea"), OK)
		w.internal(late)
		equal(t, "closed by a late answer", w.closed(), "")
		w.operated(SetRole{Name: "lea", Admin: true}, OK)
		for _, cmd := range []Command{CreateInvite{Hash: InviteHash{1}, Uses: 1, LifeNs: dayNs},
			CreateReset{"root", InviteHash{2}, dayNs},
			ApproveDevice{ApprovalCode{3}}, CreateSinglePassword{InviteHash{4}}} {
			w.must(dev("lea"), cmd)
		}
		w.internal(refusal())
		equal(t, "notice", strings.Contains(w.out.Message.Body, "parley user offboard lea"), !answer.Revoked)
		w.s = w.reload()
		shown := w.s.admin.Accounts("lea", 1)[0]
		equal(t, "left", shown.Devices+len(w.s.invites.all)+len(w.s.auth.resets)+len(w.s.auth.grants)+len(w.s.auth.UsersDependentOnSSO()), 0)
		equal(t, "removed, not suspended", shown.Removed && !shown.Suspended, !answer.Revoked)
		w.signIn("outside", Claims{Subject: "id-lea"}, NotAdmitted)
		w.signIn("back", employee("lea"), OK)
	}
}

// An administrator whom the provider has removed reads no warnings, and so counts only after another sign-in.
func TestRemovedAdministratorDoesNotCount(t *testing.T) {
	w := withProvider(t)
	w.signIn("lea", employee("lea"), OK)
	w.operated(SetRole{Name: "lea", Admin: true}, OK)
	w.operated(SetRole{Name: "root"}, OK)
	refusal := w.refreshOf("lea")
	refusal.Revoked = true
	w.internal(refusal)
	equal(t, "none after the removal", w.s.admin.LacksAdministrator(), true)
	w.signIn("back", employee("lea"), OK)
	equal(t, "none after a sign-in", w.s.admin.LacksAdministrator(), false)
}

// A sign-in without a refresh token does not cost the account the token that a refresh is just rotating.
func TestRotationSurvivesASignInWithoutToken(t *testing.T) {
	w := withProvider(t)
	c := employee("ada")
	w.signIn("ada", c, OK)
	rotation := w.refreshOf("ada")
	rotation.Claims.RefreshToken = "next"
	c.RefreshToken = ""
	w.signIn("phone", c, OK)
	w.internal(rotation)
	equal(t, "token", w.s.sso.tokens[0].refreshToken, "next")
}

// A logout ends the devices of its session, with the terminals that they approved, and none that came later.
func TestBackChannelLogout(t *testing.T) {
	w := withProvider(t)
	for i, name := range []string{"desk", "phone", "later"} {
		c := employee("ada")
		c.Session = name
		c.IssuedAt = int64(100 * i)
		w.signIn(name, c, OK)
	}
	w.must(dev("desk"), ApproveDevice{ApprovalCode{1}})
	w.shows("shell", SignIn{Token: Token{1}}, Evidence{Proof: &Proof{Way: ByApproval}}, OK)
	w.must(dev("desk"), CreateSinglePassword{InviteHash{1}})
	version := w.s.sso.provider.Version
	w.operated(EndProviderSession{version - 1, "id-ada", "", 150}, ProofSpent)
	w.operated(EndProviderSession{version, "", "", 150}, BadProof)
	equal(t, "of another subject", w.operated(EndProviderSession{version, "id-bob", "desk", 150}, OK).Discarded, 0)
	equal(t, "of the session", w.operated(EndProviderSession{version, "", "desk", 150}, OK).Discarded, 2)
	equal(t, "grants", len(w.s.auth.grants), 0)
	w.operated(EndProviderSession{version, "id-ada", "", 150}, OK)
	equal(t, "of the subject", w.closed(), "phone")
}

// A person's device ends at its limit and not before. A bot's has none.
func TestSessionLimits(t *testing.T) {
	unchecked := employee("ada")
	unchecked.RefreshToken = ""
	for name, c := range map[string]struct {
		claims Claims
		set    Set
		lasts  int64
	}{
		"linked":           {employee("ada"), Set{"session-max", "off"}, 30 * dayNs},
		"linked, longer":   {employee("ada"), Set{"session-max", "60d"}, 60 * dayNs},
		"no refresh token": {unchecked, Set{"session-max", "60d"}, dayNs},
		"password":         {Claims{}, Set{"session-max", "1h"}, 3600 * second},
		"idle":             {Claims{}, Set{"session-idle", "20m"}, 25 * 60 * second},
	} {
		w := atNewest(t, multi)
		w.operated(CreateBot{"bot", botHash}, OK)
		w.login(dev("bot"), "bot")
		if c.claims.Subject == "" {
			w.signup("ada")
			equal(t, "rows while nothing is on", len(w.s.auth.signIns), 0)
		} else {
			w.operated(SetProvider{acme}, OK)
			w.signIn("ada", c.claims, OK)
		}
		w.s.Idle(w.at.Time)
		w.operated(c.set, OK)
		w.at.Time += c.lasts - 10*second
		w.internal(CloseIdle{[]DeviceID{dev("ada")}})
		equal(t, name+": closed early", len(w.out.Closed)+len(w.s.Idle(w.at.Time)), 0)
		w.at.Time += 10 * second
		w.internal(CloseIdle{w.s.Idle(w.at.Time)})
		equal(t, name+": closed", w.closed(), "ada")
	}
}

// No device ends at once because its account must now link, or has lost its refresh token to a change of the client.
func TestNewDemandEndsNoDeviceAtOnce(t *testing.T) {
	w := withProvider(t)
	other := acme
	other.ClientID = "other"
	w.signup("ada", "gil")
	w.operateAll(SetRole{Name: "gil", Guest: true})
	w.at.Time += 40 * dayNs
	w.linkOwn("root")
	w.at.Time += 2 * dayNs
	for _, cmd := range []Command{Set{requireProviderName, "required"}, SetRole{Name: "gil"}, SetProvider{other}} {
		w.operateAll(cmd)
		equal(t, "ended by "+cmd.info().Name, len(w.s.Idle(w.at.Time)), 0)
	}
	equal(t, "after a day", len(w.s.Idle(w.at.Time+dayNs)), 1)
	equal(t, "after 30 days", len(w.s.Idle(w.at.Time+30*dayNs)), 3)
}

// A device that was approved has no fresh proof until it is approved again, and approvals cannot renew each other.
func TestApprovalsDoNotChain(t *testing.T) {
	w := withProvider(t)
	approval := Evidence{Proof: &Proof{Way: ByApproval}}
	w.signIn("page", employee("ada"), OK)
	w.must(dev("page"), ApproveDevice{ApprovalCode{1}})
	w.shows("thief", SignIn{Token: Token{2}}, approval, BadProof)
	w.shows("shell", SignIn{Name: "root", Token: Token{1}}, approval, BadProof)
	w.shows("shell", SignIn{Token: Token{1}}, approval, OK)
	w.refused(dev("shell"), ApproveDevice{ApprovalCode{1}}, ProofNeeded)
	w.must(dev("page"), ApproveDevice{ApprovalCode{1}})
	w.at.Time += recentAuthNs / 2
	w.shows("shell", SignIn{Token: Token{1}}, approval, OK)
	w.must(dev("shell"), ApproveDevice{ApprovalCode{1}})
	w.at.Time += recentAuthNs / 2
	w.shows("shell", SignIn{Token: Token{1}}, approval, OK)
	w.refused(dev("shell"), ApproveDevice{ApprovalCode{1}}, ProofNeeded)
}

// A fresh proof deletes an account that has no password. Its identity, token and address go with it.
func TestDeletionForgetsTheIdentity(t *testing.T) {
	w := withProvider(t)
	fresh := Evidence{Proof: &Proof{Way: ByFreshProof}}
	w.operated(EraseUser{"ivy", w.imported("ivy", "ivy@example.org")}, OK)
	w.signIn("ada", employee("ada"), OK)
	w.at.Time += recentAuthNs
	w.shows("ada", DeleteAccount{}, fresh, ProofNeeded)
	w.shows("ada", Prove{}, w.vouched(employee("bob"), InviteHash{}), OtherIdentity)
	w.shows("ada", Prove{}, w.vouched(employee("ada"), InviteHash{}), OK)
	w.shows("ada", DeleteAccount{}, fresh, OK)
	for _, table := range []*row.Table{providerLinkTable, sessionTokenTable, claimAddressTable} {
		equal(t, table.Name, len(w.store.rows(table)), 0)
	}
}

// A code that can be read is read again from its printed form, and from that in lower case.
func FuzzParseApproval(f *testing.F) {
	for _, typed := range []string{"ABCD-EFGH-IJKL-MNOP", " a8cd efgh 1jkl mn0p\r\n", "abcdefghijklmno=", ""} {
		f.Add(typed)
	}
	f.Fuzz(func(t *testing.T, typed string) {
		code, _ := ParseApprovalCode(typed)
		for _, form := range []string{code.String(), chars.Fold(code.String())} {
			if again, ok := ParseApprovalCode(form); !ok || again != code {
				t.Errorf("%q is read as %v, and %q as %v", typed, code, form, again)
			}
		}
	})
}

// Somebody who was shut out before linking gets no new account by the rules alone. An invite lets a namesake in, but
// not into that account.
func TestLeaverGetsNoNewAccount(t *testing.T) {
	known := func(username, displayName string) Claims {
		return Claims{Subject: "x", Groups: []string{"chat"}, Username: username, DisplayName: displayName}
	}
	for name, c := range map[string]struct {
		claims Claims
		want   Code
	}{
		"address":                 {employee("ADA"), NotAdmitted},
		"username":                {known("ada@corp", ""), NotAdmitted},
		"display name":            {known("al", "ada lovelace"), NotAdmitted},
		"only suspended":          {employee("sue"), NotAdmitted},
		"somebody else":           {known("adam", ""), OK},
		"another identity's name": {known("lea", ""), OK},
		"a bot's name":            {employee("echo"), OK},
	} {
		t.Run(name, func(t *testing.T) {
			w := withProvider(t)
			invite := InviteHash{1}
			w.signup("Ada")
			w.signup("sue")
			w.signIn("lea", employee("lea"), OK)
			w.must(dev("Ada"), SetProfile{Parts: ProfileName, DisplayName: "Ada Lovelace"})
			for _, cmd := range []Command{Offboard{Name: "Ada", UID: w.s.recipient("Ada").uid, To: "root"},
				Suspend{"sue"}, Suspend{"lea"},
				CreateBot{Name: "echo", Hash: InviteHash{2}}, Suspend{"echo"},
				CreateInvite{Hash: invite, Uses: 1, LifeNs: dayNs}} {
				w.operated(cmd, OK)
			}
			equal(t, "verdict", w.s.sso.PreviewSignIn(c.claims).Code, c.want)
			r := w.shows("new", SignIn{Name: "wish"}, w.vouched(c.claims, InviteHash{}), c.want)
			if c.want != OK {
				equal(t, "label", r.Label, "suspended-name")
				r = w.shows("invited", SignIn{}, w.vouched(c.claims, invite), OK)
			}
			equal(t, "a new account", r.Sent, true)
			equal(t, "the next sign-in", w.signIn("phone", c.claims, OK).UID, r.UID)
		})
	}
}
