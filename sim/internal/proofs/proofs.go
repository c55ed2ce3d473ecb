// Package proofs simulates the parts of authentication that are outside core: the SSO provider, users' authenticator
// apps and passkeys, and the verification done by a server's shell. It uses no cryptography: a code simply contains its
// seed and time step, and a signature contains its key.
package proofs

import (
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// Proof is what a person shows with a command, beside the password or in its place.
type Proof struct {
	Way    chat.Way
	Grant  *Grant          // whose authorization code it is; nil: a code that the provider never issued
	Secret chat.InviteHash // of a rescue link, or a single-use password

	// NewFactor is the app or passkey that has made the proof, or that it enrols. With ByRecoveryCode it
	// has that one code.
	chat.NewFactor
	Counter   uint64 // the step of a code, or the counter of a passkey
	Challenge uint64 // the position at which a server has issued it
	Mistyped  bool
}

// Next is the next good proof of an account in a way that needs no provider. If the account lacks that way, the proof
// is a wrong one. pos is the end of the committed log, and nth chooses among several.
func Next(a *chatmodel.Account, way chat.Way, pos uint64, nth int) *Proof {
	p := &Proof{Way: way, Secret: a.Grant(way)}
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
		p.Counter = key.Counter + min(key.Counter, 1) // some passkeys always say 0
		p.Challenge = pos
	}
	return p
}

// Enrolment is a new app or passkey, with recovery codes. Its secrets are made of a unique number.
func Enrolment(unique uint64, passkey bool, pos uint64) *Proof {
	p := &Proof{Way: chat.ByNewFactor, Counter: 1}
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

// Check is a shell's answer about a second factor. Like the real libraries, it accepts the same proof again.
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
