package chat

import (
	"fmt"
	"testing"
)

func recoveryHashes(set string) (hashes string) {
	for i := range RecoveryCodes {
		hashes += recoveryProof(set, i).Data
	}
	return hashes
}

func recoveryProof(set string, i int) *Proof {
	return &Proof{Way: ByRecoveryCode, Data: fmt.Sprintf("%30s%2d", set, i)}
}

// newApp was confirmed with the code of step 100.
func newApp() *Proof {
	return &Proof{Way: ByNewFactor, Counter: 100,
		Factor: NewFactor{Seed: "12345678901234567890", Recovery: recoveryHashes("first")}}
}

func (w *world) newPasskey(credential string) *Proof {
	return &Proof{Way: ByNewFactor, Challenge: w.at.Index,
		Factor: NewFactor{Passkey: Passkey{credential, "key", "chat.test", "phone"}, Recovery: recoveryHashes("first")}}
}

// codeOf is ada's code of a step. That of step 0 is wrong.
func (w *world) codeOf(step uint64) *Proof {
	p := &Proof{Way: ByCode, Counter: step}
	_, p.Version = w.s.auth.TOTPSecret(w.uid("ada"))
	if step == 0 {
		p.Refusal = BadCode
	}
	return p
}

func (w *world) signatureOf(credential string, counter uint64) *Proof {
	_, owner, id := w.s.auth.FindPasskey(credential)
	return &Proof{Way: ByPasskey, Account: owner, Version: id, Counter: counter, Challenge: w.at.Index}
}

// asAda gives a command with ada's right password, if it needs one.
func (w *world) asAda(from string, cmd Command, p *Proof, want Code) Result {
	w.t.Helper()
	_, _, version, _ := w.s.Credential("ada")
	return w.shows(from, cmd, Evidence{Version: version, Proof: p}, want)
}

var loginAda = Login{Name: "ada"}

// withApp has the administrator root, and ada with an app and a fresh device.
func withApp(t *testing.T) *world {
	w := withProvider(t)
	w.signup("ada")
	w.asAda("ada", AddFactor{}, newApp(), ProofNeeded)
	w.provePassword("ada")
	w.asAda("ada", AddFactor{}, newApp(), OK)
	return w
}

// A code or a recovery code works once. A login that fails for another reason does not spend it.
func TestCodeWorksOnce(t *testing.T) {
	w := withApp(t)
	w.asAda("b", loginAda, nil, CodeNeeded)
	w.asAda("b", loginAda, newApp(), CodeNeeded)
	w.asAda("b", loginAda, w.codeOf(100), CodeUsed)
	w.operated(Set{"max-devices", "1"}, OK)
	for i, p := range []*Proof{w.codeOf(102), recoveryProof("first", 3)} {
		from := fmt.Sprint("c", i)
		w.asAda(from, loginAda, p, TooManyDevices)
		w.asAda(from, Login{Name: "ada", Takeover: true}, p, OK)
		w.asAda(from, Prove{}, p, []Code{CodeUsed, BadCode}[i])
	}
	w.asAda("c1", Prove{}, w.codeOf(101), CodeUsed)
	equal(t, "recovery codes", w.s.auth.Factors(w.uid("ada")).Recovery, 9)

	ofOldApp := w.codeOf(103)
	w.asAda("c1", AddFactor{}, newApp(), OK)
	w.asAda("c1", Prove{}, ofOldApp, Retry)
	w.asAda("c1", AddFactor{}, &Proof{Way: ByNewFactor, Factor: NewFactor{Recovery: recoveryHashes("second")}}, OK)
	w.asAda("c1", Prove{}, recoveryProof("first", 4), BadCode)
	w.asAda("c1", Prove{}, recoveryProof("second", 4), OK)
}

// From the fifth wrong code on the wait doubles, up to a day. Meanwhile right and wrong codes get one answer, and a
// recovery code works.
func TestWrongCodesLock(t *testing.T) {
	w := withApp(t)
	for range 4 {
		w.asAda("b", loginAda, w.codeOf(0), BadCode)
	}
	for i, wait := 0, int64(30); i < 70; i, wait = i+1, min(2*wait, daySec) {
		w.asAda("b", loginAda, w.codeOf(0), BadCode)
		equal(t, "seconds left", int64(w.asAda("b", loginAda, w.codeOf(200), CodesLocked).Seq), wait-1)
		w.asAda("ada", Prove{}, w.codeOf(0), CodesLocked)
		w.at.Time += (wait - 3) * second
	}
	w.asAda("b", loginAda, w.codeOf(0), BadCode)
	w.asAda("b", loginAda, recoveryProof("first", 0), OK)
	w.asAda("b", loginAda, w.codeOf(0), BadCode)
	w.asAda("b", loginAda, w.codeOf(200), OK)
}

// A challenge works once. A counter must grow, unless it is zero.
func TestPasskeyChallengeAndCounter(t *testing.T) {
	w := withApp(t)
	early := w.newPasskey("other")
	w.asAda("ada", AddFactor{}, w.newPasskey("key"), OK)
	w.asAda("ada", AddFactor{}, early, ProofSpent)
	w.provePassword("root")
	w.shows("root", AddFactor{}, Evidence{Proof: w.newPasskey("key")}, BadProof)
	w.shows("root", Prove{}, Evidence{Proof: w.signatureOf("key", 0)}, BadProof)
	for _, counter := range []uint64{0, 0, 7, 0} {
		p := w.signatureOf("key", counter)
		equal(t, "account", w.asAda("b", SignIn{}, p, OK).Label, "ada")
		w.asAda("c", SignIn{}, p, ProofSpent)
	}
	w.asAda("c", SignIn{}, w.signatureOf("key", 7), BadProof)
	late := w.signatureOf("key", 8)
	w.asAda("ada", RemoveFactor{late.Version}, nil, OK)
	w.asAda("c", SignIn{}, late, BadProof)
	w.asAda("b", AddFactor{}, newApp(), ProofNeeded)
}

// Where a factor is required, every way to a first device adds one in the same entry. Who is signed in
// stays, and can add one.
func TestRequiredFactor(t *testing.T) {
	w := withProvider(t)
	w.signup("ada")
	w.imported("cy", "")
	w.operated(Set{"second-factor", "required"}, OK)
	w.operated(CreateInvite{Hash: InviteHash{1}, Uses: 1, LifeNs: dayNs, Guest: true}, OK)
	w.operated(CreateReset{"cy", InviteHash{2}, dayNs}, OK)
	for i, cmd := range []Command{loginAda, Signup{Name: "guest"}, UseReset{Name: "cy"}} {
		from := fmt.Sprint("new", i)
		ev := Evidence{Hash: "hash", Version: uint64(w.uid("ada")), Invite: InviteHash{byte(i)}}
		w.shows(from, cmd, ev, FactorNeeded)
		for _, bad := range []NewFactor{{}, {Recovery: recoveryHashes("")}, {Seed: newApp().Factor.Seed},
			{Seed: "short", Recovery: recoveryHashes("")}} {
			ev.Proof = &Proof{Way: ByNewFactor, Factor: bad}
			w.shows(from, cmd, ev, BadProof)
		}
		ev.Proof = &Proof{Way: ByCode, Counter: 1}
		w.shows(from, cmd, ev, []Code{BadCode, BadProof, BadCode}[i]) // a signup takes no code
		ev.Proof = w.newPasskey(from)
		w.shows(from, cmd, ev, OK)
		w.shows(from, RemoveFactor{w.at.Index}, Evidence{}, FactorNeeded)
	}
	w.signIn("linked", employee("linked"), OK)
	w.shows("linked", AddFactor{}, Evidence{Proof: newApp()}, CompanySignIn)

	equal(t, "root must enrol", w.s.Whoami(dev("root")).MustEnrol, true)
	w.provePassword("root")
	w.shows("root", ApproveDevice{ApprovalCode{1}}, Evidence{}, ProofNeeded)
	w.shows("root", AddFactor{}, Evidence{Proof: newApp()}, OK)
	w.shows("root", ApproveDevice{ApprovalCode{1}}, Evidence{}, OK)
}

// A reset link keeps the factors. An administrator removes them with a fresh proof, and that is recorded.
func TestLostPhone(t *testing.T) {
	w := withApp(t)
	w.operated(CreateReset{"ada", InviteHash{2}, dayNs}, OK)
	w.shows("b", UseReset{Name: "ada"}, Evidence{Hash: "new", Invite: InviteHash{2}}, CodeNeeded)
	w.shows("b", UseReset{Name: "ada"}, Evidence{Hash: "new", Invite: InviteHash{2}, Proof: w.codeOf(101)}, OK)
	w.asAda("c", loginAda, nil, CodeNeeded)
	reset := ResetFactors{"ADA"}
	w.shows("root", reset, Evidence{}, ProofNeeded)
	w.provePassword("root")
	w.shows("root", reset, Evidence{}, OK)
	equal(t, "record", Audit(reset, &w.out), "removed the second factors of ada")
	w.asAda("b", AddFactor{}, newApp(), ProofNeeded)
	w.asAda("c", loginAda, recoveryProof("first", 0), BadCode)
	w.asAda("c", loginAda, nil, OK)
}

// Factors outlast a suspension, and end with the account or when it is linked.
func TestFateOfFactors(t *testing.T) {
	for name, event := range map[string]func(*world){
		"suspended": func(w *world) { w.operated(Suspend{"ada"}, OK) },
		"deleted":   func(w *world) { w.must(dev("ada"), DeleteAccount{}) },
		"linked":    func(w *world) { w.shows("ada", LinkProvider{}, w.vouched(employee("ada"), InviteHash{}), OK) },
	} {
		w := withApp(t)
		ada := w.uid("ada")
		w.asAda("ada", AddFactor{}, w.newPasskey("one"), OK)
		w.asAda("ada", AddFactor{}, w.newPasskey("two"), OK)
		event(w)
		equal(t, name+": passkeys", w.s.auth.HasPasskeys(), name == "suspended")
		equal(t, name+": rows", w.reload().byUID(ada).hasFactors(), name == "suspended")
	}
}

// Who has just used a stolen app or recovery code can do nothing with that proof once the owner has replaced it.
func TestReplacedFactorEndsProofsAndGrants(t *testing.T) {
	for _, n := range []NewFactor{{Seed: "another seed of an app"}, {Recovery: recoveryHashes("second")}} {
		w := withApp(t)
		w.asAda("thief", loginAda, w.codeOf(101), OK)
		w.asAda("thief", CreateSinglePassword{InviteHash{1}}, nil, OK)
		w.asAda("ada", AddFactor{}, &Proof{Way: ByNewFactor, Factor: n}, OK)
		w.asAda("thief", AddFactor{}, newApp(), ProofNeeded)
		_, _, left := w.s.auth.SingleUsePassword("ada", w.at.Time)
		equal(t, "single-use password", left, false)
	}
}

// A thief's passkey outlasts a new password. The manual's steps remove both while the account is suspended.
func TestThiefHasAddedAPasskey(t *testing.T) {
	w := withProvider(t)
	w.signup("ada")
	w.asAda("thief", loginAda, w.newPasskey("key"), OK)
	signature := w.signatureOf("key", 0)
	w.operated(Suspend{"ada"}, OK)
	w.asAda("b", SignIn{}, signature, Suspended)
	w.operated(ResetFactors{"ada"}, OK)
	w.asAda("b", loginAda, newApp(), Suspended)
	w.shows("root", ResetPassword{Name: "ada"}, Evidence{Hash: "new"}, OK)
	w.operated(Resume{"ada"}, OK)
	w.asAda("b", SignIn{}, signature, BadProof)
	w.asAda("b", loginAda, nil, OK)
}

// A device that adds a required factor is not taken to be as old as the cluster when session-max is set later.
func TestRequiredFactorDoesNotAgeADevice(t *testing.T) {
	w := atNewest(t)
	w.at.Time += 40 * dayNs
	w.signup("ada")
	w.operated(Set{"second-factor", "required"}, OK)
	w.provePassword("ada")
	w.asAda("ada", AddFactor{}, newApp(), OK)
	w.operated(Set{"session-max", "30d"}, OK)
	equal(t, "ended at once", len(w.s.Idle(w.at.Time)), 0)
	equal(t, "ended after 30 days", len(w.s.Idle(w.at.Time+30*dayNs)), 1)
}
