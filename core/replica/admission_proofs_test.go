package replica_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

// identityProvider answers for the shell. It leaves refreshes to the test.
type identityProvider struct {
	answer    chat.Proof
	confirm   bool
	silent    bool
	proofs    []replica.CheckProof
	refreshes []replica.Refresh
}

func (p *identityProvider) do(out *replica.Output) (answers []replica.Input) {
	p.proofs = append(p.proofs, out.Proofs...)
	p.refreshes = append(p.refreshes, out.Refreshes...)
	for _, check := range out.Proofs {
		if !p.silent {
			answers = append(answers, replica.ProofChecked{ID: check.ID, Proof: p.answer, ConfirmName: p.confirm})
		}
	}
	return answers
}

// setProvider admits the group "chat", and has the provider vouch for cy. Accounts are refreshed every ten seconds.
func (a *alone) setProvider(epoch uint64) (admin *person) {
	admin = administrator(a)
	a.operator(chat.SetProvider{Provider: chat.Provider{Issuer: "https://id.example", ClientID: "parley",
		Groups: []string{"chat"}, RefreshSec: 10, Epoch: epoch}})
	a.provider.answer.Claims = chat.Claims{Subject: "cy", Username: "cy", Groups: []string{"all", "chat"},
		RefreshToken: "first"}
	return admin
}

func signInCall(n byte, way chat.Way) replica.Call {
	p := device(n)
	return replica.Call{Device: p.dev, Token: p.tok, DSeq: 1, Secret: true, Way: way, Origin: "here",
		Command: chat.SignIn{Token: chat.Token(p.tok)}}
}

// signInAfter is a company sign-in that the shell answers with proof.
func signInAfter(proof chat.Proof) func(*alone) replica.Reply {
	return func(a *alone) replica.Reply {
		a.setProvider(1)
		a.provider.answer = proof
		return a.call(signInCall(3, chat.ByProvider))
	}
}

// The provider sees a code once, however often the call is repeated, and also after a restart.
func TestRepeatedSignInSpendsOneCode(t *testing.T) {
	a := start(t, withPasswords)
	call := signInCall(3, chat.ByProvider)
	a.setProvider(1)
	a.provider.silent = true
	a.step(replica.Calls{List: []replica.Call{call}})
	a.wait(time.Second)
	a.want(a.call(call), session.NotApplied, "E_BUSY")
	a.step(replica.ProofChecked{ID: a.provider.proofs[0].ID, Proof: a.provider.answer})
	a.store.Close()
	a.open()
	if r := a.call(call); !r.Replayed || r.Result.Label != "cy" || len(a.provider.proofs) != 1 {
		t.Errorf("answered %+v after %d checks", r, len(a.provider.proofs))
	}
}

// Naming a way proves nothing: the password is still checked, or the call is refused without a word about the account.
func TestNamedWaySkipsNoPassword(t *testing.T) {
	a := start(t, withPasswords)
	ada := a.setProvider(1)
	a.apply(ada, chat.Prove{}, chat.CreateSinglePassword{Hash: chat.InviteHash{1}})
	a.wrong = true
	for way := range chat.Way(20) {
		call := signInCall(10+byte(way), way)
		call.Command = chat.Login{Name: "ada", Token: chat.Token(call.Token)}
		if r := a.call(call); r.Code != "E_BAD_PASSWORD" && r.Code != "E_BAD_PROOF" {
			t.Errorf("way %d is answered %q", way, r.Code)
		}
	}
}

// An outage ends nothing and warns. The leader then goes on with the rotated token, and the provider's
// refusal of that token warns again. refresh_test.go shows when a refusal ends the device.
func TestRefreshThroughAnOutage(t *testing.T) {
	a := start(t, withPasswords)
	a.setProvider(1)
	a.call(signInCall(3, chat.ByProvider))
	for i, step := range []struct {
		token  string
		answer replica.RefreshDone
		code   string
	}{
		{"first", replica.RefreshDone{Trouble: "no answer"}, ""},
		{"first", replica.RefreshDone{Claims: chat.Claims{RefreshToken: "second"}}, ""},
		{"second", replica.RefreshDone{Revoked: true}, ""}, // without other accounts, it may be an outage
	} {
		a.wait(11 * time.Second)
		if asked := a.provider.refreshes; len(asked) != i+1 || asked[i].Token != step.token {
			t.Fatalf("step %d: asked were %+v", i, asked)
		}
		step.answer.ID = a.provider.refreshes[i].ID
		a.step(step.answer)
		if r := a.ask(device(3), replica.Whoami{}); r.Code != step.code || (a.m.ProviderTrouble() != "") != (i != 1) {
			t.Errorf("step %d: the device gets %q, and the warning is %q", i, r.Code, a.m.ProviderTrouble())
		}
	}
}

// A restored cluster refreshes nothing until it is confirmed. Then it asks for a few accounts at a time, and failures
// hold up no others.
func TestRefreshWaitsForConfirmRestore(t *testing.T) {
	a := start(t, withPasswords)
	a.setProvider(7)
	for n := range byte(6) {
		a.provider.answer.Claims.Subject = fmt.Sprint(n)
		a.call(signInCall(10+n, chat.ByProvider))
	}
	a.wait(11 * time.Second)
	if len(a.provider.refreshes) != 0 || !strings.Contains(a.m.ProviderTrouble(), "confirm-restore") {
		t.Fatalf("%d refreshes, and the warning is %q", len(a.provider.refreshes), a.m.ProviderTrouble())
	}
	a.operator(chat.ConfirmRestore{Epoch: 1})
	a.wait(time.Second)
	if len(a.provider.refreshes) != 4 {
		t.Fatalf("%d refreshes at once", len(a.provider.refreshes))
	}
	for _, r := range a.provider.refreshes {
		a.step(replica.RefreshDone{ID: r.ID, Trouble: "no answer"})
	}
	a.wait(time.Second)
	if len(a.provider.refreshes) != 6 {
		t.Errorf("%d refreshes in all", len(a.provider.refreshes))
	}
}

// The leader ends a device at session-max, although nobody calls.
func TestLeaderEndsOldSessions(t *testing.T) {
	a := start(t, withPasswords)
	ada := administrator(a)
	a.operator(chat.Set{Name: "session-max", Value: "5s"})
	a.wait(6 * time.Second)
	if r := a.ask(ada, replica.Whoami{}); r.Code != "E_NO_SESSION" || r.Why != "the time limit for sessions" {
		t.Errorf("answered %q %q", r.Code, r.Why)
	}
}

// A caller who asks for it gets an account only under the name that it has given. Whoever has an account is not asked.
func TestNewAccountWaitsForItsName(t *testing.T) {
	a := start(t, withPasswords)
	a.setProvider(1)
	a.provider.confirm = true
	for i, row := range []struct{ username, wish, code, label string }{
		{"cy", "", "E_NAME_NEEDED", "cy"},
		{"", "", "E_NAME_NEEDED", ""},
		{"cy", "ADA", "E_NAME_NEEDED", "ADA2"},
		{"cy", "system", "E_NAME_NEEDED", "system2"},
		{"cy", "c y", "E_NAME_NEEDED", "cy"},
		{"cy", "cyrus", "", "cyrus"},
		{"cy", "", "", "cyrus"},
	} {
		call := signInCall(10+byte(i), chat.ByProvider)
		call.Command = chat.SignIn{Name: row.wish, Token: chat.Token(call.Token), Takeover: true}
		a.provider.answer.Claims.Username = row.username
		if r := a.call(call); r.Code != row.code || r.Result.Label != row.label {
			t.Errorf("%+v: got %q, %q", row, r.Code, r.Result.Label)
		}
	}
}

// A reset link can't link an identity outside the rules.
func TestResetLinkFollowsAdmissionRules(t *testing.T) {
	a := start(t, withPasswords)
	code := chat.InviteHash{1}
	a.signup(1, "ada")
	a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
	a.wait(2 * time.Second)
	a.operator(chat.SetProvider{
		Provider: chat.Provider{Issuer: "https://id.example", ClientID: "p", Groups: []string{"chat"}},
	})
	a.operator(chat.CreateReset{Name: "ada", Hash: code, LifeNs: int64(time.Hour)})
	signIn := func(n byte, group string) replica.Reply {
		a.provider.answer.Claims = chat.Claims{Subject: group, Groups: []string{group}}
		call := signInCall(n, chat.ByProvider)
		call.Invite = code
		return a.call(call)
	}
	a.want(signIn(3, "family"), session.Rejected, string(chat.NotAdmitted))
	a.want(signIn(4, "chat"), session.Applied, "")
}
