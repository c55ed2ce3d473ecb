// Package proofs simulates the parts of authentication that are outside core: the SSO provider, users' authenticator
// apps and passkeys, and the verification done by a server's I/O layer. It uses no cryptography: a code simply contains
// its seed and time step, and a signature contains its key.
package proofs

import (
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// Proof is a credential that a user presents with a command, in addition to the password or instead of it.
type Proof struct {
	Method chat.Way
	Grant  *Grant          // the SSO grant of the authorization code; nil for a code that was never issued
	Secret chat.InviteHash // the secret of a rescue link or a single-use password

	// NewFactor is the authenticator app or passkey that produced the proof, or that the proof enrols. With
	// ByRecoveryCode, it holds that one recovery code.
	chat.NewFactor
	Counter   uint64 // the time step of a one-time code, or a passkey's signature counter
	Challenge uint64 // the log position at which a server issued the passkey challenge
	Mistyped  bool
}

// Next returns an account's next valid proof for an authentication method other than SSO. If the account doesn't have
// that method, the proof is invalid. pos is the end of the committed log, and nth selects one of several credentials.
func Next(a *chatmodel.Account, way chat.Way, pos uint64, nth int) *Proof {
	p := &Proof{Method: way, Secret: a.Grant(way)}
	own := a.Factors()
	switch {
	case way == chat.ByCode:
		p.Seed = own.App.Seed
		p.Counter = own.App.Counter + 1
	case way == chat.ByRecoveryCode && len(own.Recovery) > 0:
		p.Recovery = own.Recovery[nth%len(own.Recovery)]
	case way == chat.ByPasskey && len(own.Passkeys) > 0:
		key := own.Passkeys[nth%len(own.Passkeys)]
		p.Passkey = key.Passkey
		p.Counter = key.Counter + min(key.Counter, 1) // some passkeys always report 0
		p.Challenge = pos
	}
	return p
}

// Enrolment returns a proof that enrols a new authenticator app or passkey, with recovery codes. Its secrets are
// derived from the number unique.
func Enrolment(unique uint64, passkey bool, pos uint64) *Proof {
	p := &Proof{Method: chat.ByNewFactor, Counter: 1}
	for i := range 10 {
		p.Recovery += fmt.Sprintf("%030d.%d", unique, i)
	}
	if passkey {
		p.Passkey = chat.Passkey{Credential: fmt.Sprint("id", unique), Key: fmt.Sprint("key", unique),
			Host: "chat.example", Name: "phone"}
		p.Counter = unique % 2
		p.Challenge = pos
	} else {
		p.Seed = fmt.Sprintf("%020d", unique)
	}
	return p
}

// Check simulates an I/O layer's verification of a 2FA proof. Like the real libraries, it doesn't reject a reused
// proof.
func (p *Proof) Check(ask *replica.CheckProof) chat.Proof {
	switch {
	case p.Mistyped:
	case ask.Way == chat.ByNewFactor:
		return chat.Proof{Factor: p.NewFactor, Counter: p.Counter, Challenge: p.Challenge}
	case ask.Way == chat.ByRecoveryCode && p.Recovery != "":
		return chat.Proof{Data: p.Recovery}
	case ask.Way == chat.ByCode && ask.Seed != "" && ask.Seed == p.Seed,
		ask.Way == chat.ByPasskey && ask.Passkey.Key != "" && ask.Passkey.Key == p.Passkey.Key:
		return chat.Proof{Counter: p.Counter, Challenge: p.Challenge}
	}
	if ask.Way == chat.ByPasskey {
		return chat.Proof{Refusal: chat.BadProof}
	}
	return chat.Proof{Refusal: chat.BadCode}
}
