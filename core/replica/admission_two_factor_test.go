package replica_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// showFactor gives a command whose proof the shell answers in this way.
func (a *alone) showFactor(p *person, cmd chat.Command, proof chat.Proof) replica.Reply {
	a.provider.answer = proof
	p.next++
	return a.call(replica.Call{Device: p.dev, Token: p.tok, DSeq: p.next - 1, Through: p.next - 2, Secret: true,
		Way: proof.Way, Command: cmd})
}

// enrolled has an app, and a fresh device.
func enrolled(a *alone) *person {
	ada := newest(a)
	a.showFactor(ada, chat.Prove{}, chat.Proof{})
	a.showFactor(ada, chat.AddFactor{}, chat.Proof{Way: chat.ByNewFactor,
		Factor: chat.NewFactor{Seed: strings.Repeat("s", 20), Recovery: strings.Repeat("r", 320)}})
	return ada
}

// provesTimes gives the last answer to n equal proofs.
func provesTimes(n int, proof chat.Proof) func(*alone) replica.Reply {
	return func(a *alone) (r replica.Reply) {
		ada := enrolled(a)
		for range n {
			r = a.showFactor(ada, chat.Prove{}, proof)
		}
		return r
	}
}

func addsManyPasskeys(a *alone) (r replica.Reply) {
	ada := enrolled(a)
	for i := range 21 {
		key := chat.Passkey{Credential: fmt.Sprint(i), Key: "key", Host: "chat.test"}
		r = a.showFactor(ada, chat.AddFactor{},
			chat.Proof{Way: chat.ByNewFactor, Challenge: uint64(r.Pos.Index), Factor: chat.NewFactor{Passkey: key}})
	}
	return r
}

// The operator hears whose code was wrong or used. A stranger without the reset link cannot cause that note.
func TestRefusedCodeIsNoted(t *testing.T) {
	a := start(t, func(s *chat.Settings) { s.OpenAuth = false })
	ada := enrolled(a)
	wrong := chat.Proof{Way: chat.ByCode, Refusal: chat.BadCode}
	try := func(p *person, cmd chat.Command, proof chat.Proof, want chat.Code) {
		t.Helper()
		a.notes = nil
		r := a.showFactor(p, cmd, proof)
		noted := slices.Contains(a.notes, replica.Note{Kind: replica.WrongCode, Name: "ada"})
		if r.Code != string(want) || noted == (want == chat.NoSuchReset) {
			t.Errorf("%T: got %q, want %q; notes %+v", cmd, r.Code, want, a.notes)
		}
	}
	try(ada, chat.Prove{}, chat.Proof{Way: chat.ByCode}, chat.CodeUsed)
	try(ada, chat.Prove{}, chat.Proof{Way: chat.ByRecoveryCode, Data: "wrong"}, chat.BadCode)
	thief := device(10)
	stranger := device(11)
	try(thief, chat.Login{Name: "ADA", Token: chat.Token(thief.tok)}, wrong, chat.BadCode)
	try(stranger, chat.UseReset{Name: "ada", Token: chat.Token(stranger.tok)}, wrong, chat.NoSuchReset)
}

// A stolen device and the password are not enough to change or delete an account that uses 2FA.
func TestSensitiveCommandsNeedTheSecondFactor(t *testing.T) {
	for _, cmd := range []chat.Command{chat.Passwd{CloseOthers: true}, chat.DeleteAccount{}} {
		a := start(t, func(s *chat.Settings) { s.OpenAuth = false })
		ada := enrolled(a)
		a.wait(11 * time.Minute)
		a.showFactor(ada, chat.Prove{}, chat.Proof{})
		want(t, "with the password", a.showFactor(ada, cmd, chat.Proof{}).Code, string(chat.ProofNeeded))
		a.showFactor(ada, chat.Prove{}, chat.Proof{Way: chat.ByRecoveryCode, Data: strings.Repeat("r", 32)})
		want(t, "with a second factor", a.showFactor(ada, cmd, chat.Proof{}).Code, "")
	}
}
